// What a message knows of its caller.
import { Rejection } from "maceken";

/** The roles in an organisation. Only admins manage its members. */
export const roles = ["member", "admin"] as const;
export type Role = (typeof roles)[number];

/** If the message's path has no `:org`, everybody who has logged in has the role "user". */
export type User = { id: string; role: Role | "user" };

/** Timers and calls from other keys have no user. */
export function userOf({ sender }: { sender: { user?: User | undefined } }): User {
  if (!sender.user) throw new Rejection("Log in first.");
  return sender.user;
}
