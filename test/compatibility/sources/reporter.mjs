// A reporter for Node's test runner: one line of JSON for each test that has ended. The type is `TestResult` in source-tree.ts.
export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type !== "test:pass" && type !== "test:fail") continue;
    const { error } = data.details;
    // A parent fails with its children, which are reported themselves.
    if (error?.failureType === "subtestsFailed") continue;
    const cause = error?.cause ?? error;
    const failure = type === "test:fail" ? String(cause?.stack ?? cause) : undefined;
    yield `${JSON.stringify({ title: data.name, isSkipped: data.skip !== undefined, failure })}\n`;
  }
}
