import { currentUser } from "../lib/login";
import { node } from "../lib/node";
import { LoginForm } from "./login-form";
import { Orders } from "./orders";

export default async function Page() {
  const user = await currentUser();
  if (user === undefined) return <LoginForm />;
  return (
    <Orders key={user} first={await node.client("orders", { user }).mine()} />
  );
}
