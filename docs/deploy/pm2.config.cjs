// Copy into the folder of each version.
//
//   pm2 start 7/pm2.config.cjs    # takes over from the version before
//   pm2 delete 'bank 6.0.0' && pm2 save
//
// `pm2 reload` and `pm2 restart` stop the old process first, which leaves a
// gap. To go back to a version, add --take-back-from VERSION to its args.
const { version } = require("./package.json");

module.exports = {
  apps: [
    {
      name: `bank ${version}`,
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
    },
  ],
};
