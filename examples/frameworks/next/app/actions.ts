"use server";
import { Rejection } from "maceken";
import { currentUser } from "../lib/login";
import { node } from "../lib/node";

/** Returns why not, if it is too late. */
export async function cancel(id: number): Promise<string | undefined> {
  const user = await currentUser();
  if (user === undefined) return "log in first";
  try {
    await node.client("orders", { user }).cancel(id);
  } catch (error) {
    if (error instanceof Rejection) return error.message;
    throw error;
  }
}
