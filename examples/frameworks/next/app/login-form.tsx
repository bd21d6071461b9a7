import { logIn } from "../lib/login";

export function LoginForm() {
  return (
    <form action={logIn}>
      <input
        name="name"
        aria-label="Your name"
        placeholder="Your name"
        required
      />
      <button type="submit">Log in</button>
    </form>
  );
}
