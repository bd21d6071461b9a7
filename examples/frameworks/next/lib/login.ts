// Stands for the login that your shop has. This one believes any name.
import { cookies } from "next/headers";

export async function currentUser(): Promise<string | undefined> {
  return (await cookies()).get("user")?.value || undefined;
}

export async function logIn(form: FormData): Promise<void> {
  "use server";
  (await cookies()).set("user", String(form.get("name")), {
    httpOnly: true,
    sameSite: "lax",
  });
}
