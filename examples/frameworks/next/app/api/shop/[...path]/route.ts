import { node } from "../../../../lib/node";

const handle = (request: Request): Promise<Response> => node.fetch(request);
export { handle as GET, handle as POST };
