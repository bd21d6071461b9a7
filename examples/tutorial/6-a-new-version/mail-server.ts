import { createServer } from "node:http";
import { text } from "node:stream/consumers";

createServer(async (request, response) => {
  console.log(
    `${await text(request)} (key ${request.headers["idempotency-key"]})`,
  );
  response.end();
}).listen(2525, "127.0.0.1");
