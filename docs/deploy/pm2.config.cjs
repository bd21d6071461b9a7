// Copy into the folder of each version, such as 6/ and 7/. Start the first one
// with `pm2 start 6/pm2.config.cjs && pm2 save`.
//
// `pm2 start` succeeds even if a version does not load. So delete the old
// process only when it has ended by itself, which it does after a take-over:
//
//   deploy() {
//     pm2 start "$2/pm2.config.cjs" && new=$(pm2 pid "bank $2") || return
//     for try in $(seq 600); do
//       test "$new" != 0 && test "$(pm2 pid "bank $2")" = "$new" || break
//       if test "$(pm2 pid "bank $1")" = 0; then
//         pm2 delete "bank $1" && pm2 save; return
//       fi
//       sleep 1
//     done
//     echo "The deployment has failed: see pm2 logs 'bank $2'"; false
//   }
//   deploy 6 7
//
// If version 7 does not start, `pm2 delete 'bank 7'` ends further tries.
//
// `pm2 reload` and `pm2 restart` stop the old process first, which leaves a
// gap. To go back to a version, add --take-back-from VERSION to its args.
// --spare in the args shortens a crash, and needs twice the memory.
const { basename } = require("node:path");

module.exports = {
  apps: [
    {
      // If two releases had one name, `pm2 start` would stop the running one.
      name: `bank ${basename(__dirname)}`,
      cwd: __dirname,
      script: "/bin/sh",
      // PM2 treats a killed process like one that ended with 0, so the
      // shell turns a clean end into 100.
      args: [
        "-c",
        "node_modules/.bin/maceken run bank.ts --name bank --data ../data" +
          " --http 8080 --awake-memory 256MB --take-over && exit 100",
      ],
      interpreter: "none",
      stop_exit_codes: [2, 4, 6, 100],
      // By default, PM2 kills a process 1.6 s after it has asked it to stop.
      // Keep this at least 15 s above --effect-grace (5 s).
      kill_timeout: 90_000,
    },
  ],
};
