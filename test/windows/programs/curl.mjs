// Stands in for curl.exe, which Wine lacks. It prints the arguments that it gets from cmd.exe, and the answer to `--json BODY URL`.
const args = process.argv.slice(2);
const [option, body, url] = args;
if (option !== "--json" || args.length !== 3) throw new Error(`curl got these arguments: ${JSON.stringify(args)}`);
const response = await fetch(`http://${url}`, {
  method: "POST",
  headers: { "content-type": "application/json" },
  body,
});
console.log(JSON.stringify({ args, status: response.status, answer: (await response.text()).trim() }));
