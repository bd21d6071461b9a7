/**
 * Goal: each kept release's own templates, examples and tests of public behaviour run against the newest package, and compile against its
 * declarations, with no change but the upgrade steps (upgrade-steps.ts). Method: the kept sources, laid over the output of `npm pack` (source-tree.ts).
 * Only the expectations in changed-expectations.ts may fail, and they have to. A test that this tree still has is only compiled (repeated-tests.ts).
 *
 * `--name "0.9.0: test/cli/run"` runs one file. `MACEKEN_PACKAGE=FILE.tgz` tries another package.
 */
import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { after, describe } from "node:test";
import { runnableReleases } from "../../fixtures/releases.ts";
import { packInto, removeDirectory, temporaryDirectory } from "../../lib/consumer-project.ts";
import { testInOneShard } from "../../lib/shard.ts";
import {
  changedExpectations,
  changedVerdicts,
  removedSubjects,
  unpromisedExpectations,
} from "./changed-expectations.ts";
import { isRepeatedHere } from "./repeated-tests.ts";
import { SourceTree } from "./source-tree.ts";

const temporary = temporaryDirectory("sources");
after(() => removeDirectory(temporary));
const tarball = process.env["MACEKEN_PACKAGE"] ?? packInto(temporary).file;

for (const release of runnableReleases()) {
  const { version } = release;
  const tree = new SourceTree(join(temporary, version), release, tarball);
  const places = [...removedSubjects, ...changedExpectations, ...unpromisedExpectations].flatMap(
    ({ at }) => at?.[version] ?? [],
  );
  const placesIn = (file: string): string[] => places.filter((place) => place.startsWith(`${file}:`));
  const verdicts = changedVerdicts.filter(({ releases }) => releases.includes(version));

  describe(`the sources of ${version}`, { concurrency: availableParallelism() }, () => {
    testInOneShard(`${version}: each listed expectation is in a test or a world of this release`, () => {
      assert.deepEqual(tree.plan.tests.flatMap(placesIn).sort(), places.toSorted());
      for (const world of verdicts.flatMap(({ worlds }) => worlds)) assert.ok(world in release.worlds(), world);
    });

    testInOneShard(`${version}: templates, examples and tests compile`, async () => {
      // The type error that is expected just above a listed assertion may be gone with it.
      const isListed = (error: string): boolean => {
        const [, file, line] = /^(.*)\((\d+),\d+\): error TS2578:/.exec(error) ?? [];
        return places.includes(`${file}:${Number(line) + 1}`);
      };
      const errors = await tree.compile();
      assert.deepEqual(
        errors.filter((error) => !isListed(error)),
        [],
      );
    });

    for (const [world, before] of Object.entries(release.worlds()))
      testInOneShard(`${version}: maceken check ${world}`, async () => {
        const changed = verdicts.find(({ worlds }) => worlds.includes(world));
        assert.notEqual(changed?.exitCode, before.exitCode, "the listed exit code is that of the release");
        const { exitCode, violated } = await tree.check(world);
        assert.deepEqual([exitCode, violated], [changed?.exitCode ?? before.exitCode, before.violated]);
      });

    for (const file of tree.plan.tests.filter((each) => !isRepeatedHere(tree.directory, each))) {
      testInOneShard(`${version}: ${file}`, async (t) => {
        const listed = placesIn(file);
        let run = await tree.runTests(file, listed);
        // A kept test that depends on timing cannot be repaired. A broken promise fails both times.
        if (run.failures.length > 0) {
          t.diagnostic(`it runs again, after: ${run.failures.join("\n")}`);
          run = await tree.runTests(file, listed);
        }
        assert.ok(run.failures.length === 0, run.failures.join("\n\n"));
        t.diagnostic(`${run.ran} tests ran, and ${run.skipped} were skipped`);
        const holding = listed.filter((place) => !run.failedPlaces.has(place));
        if (run.skipped === 0)
          assert.deepEqual(holding, [], "these hold again: remove them from changed-expectations.ts");
      });
    }
  });
}
