import { node } from "../../../node.ts";

// POST /api/customers/ann/place, and all other messages.
const handle = (request: Request): Promise<Response> => node.fetch(request);
export { handle as GET, handle as POST };

// For the page's button, under `npm run dev`.
export function DELETE(): Response {
  if (process.env.MAY_BE_KILLED) process.kill(process.pid, "SIGKILL");
  return new Response(null, { status: 405 });
}
