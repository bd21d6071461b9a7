// The reporter of `npm test -- --name TEXT`: Node's own, without the suites in which no test matches. No match at all is a failure.
import { Readable } from "node:stream";
import { spec } from "node:test/reporters";

let matched = 0;

export default async function* report(source) {
  yield* Readable.from(matching(source)).pipe(new spec());
  if (matched > 0) return;
  process.exitCode = 1;
  yield "\nno test has such a title\n";
}

/** The runner's own test, which loads the files, always runs and is no match. */
const isHidden = ({ name, details }) => details.type === "suite" || name.startsWith("loads test/");

async function* matching(source) {
  // Tests and suites that have begun. A suite is reported with its first test that matches.
  const begun = [];
  for await (const event of source) {
    const { type, data } = event;
    if (type === "test:start") begun.push(event);
    else if (type !== "test:pass" && type !== "test:fail") yield event;
    else if (type === "test:pass" && begun.length > 0 && isHidden(data)) begun.pop();
    else {
      yield* begun.splice(0);
      yield event;
      if (data.details.type !== "suite") matched++;
    }
  }
}
