// The runner behind `npm test`, `test:long`, `test:soak` and `test:coverage`.
import path from 'node:path';
import process from 'node:process';
import { getToolsCacheDir } from '@colonnade/embedded/servers';
import { ensureBundle } from '../scripts/bootstrap/bundle.mjs';
import { startBackgroundBuilds } from './runner/background-builds.ts';
import { bundleLibraries } from './runner/bundle-libraries.ts';
import { prepareServers } from './runner/prepare-servers.ts';
import { runSuite } from './runner/run-suite.ts';
import { startSharedCluster } from './runner/shared-cluster.ts';
import { startSharedMongo } from './runner/shared-mongo.ts';

const root = path.dirname(import.meta.dirname);

// Hundreds of processes load the same modules, so cache the stripped and compiled code.
process.env.NODE_COMPILE_CACHE ??= path.join(getToolsCacheDir(process.env), 'compiled');
// Let Python cache bytecode too. Many container images disable that, which makes every Salt start recompile hundreds of
// modules.
delete process.env.PYTHONDONTWRITEBYTECODE;
// The Go servers run for only about a minute, so they can collect garbage less often.
process.env.GOGC ??= '300';

await runSuite(root, {
  async prepare(files, report, { coverage }) {
    // The tests start the programs as they are shipped, which is also several times faster. Coverage is measured on the
    // sources instead, but the console and deployments still need their bundles.
    await Promise.all([prepareServers(report), ensureBundle(), coverage ? undefined : bundleLibraries(root)]);
    if (!coverage) process.env.COLONNADE_TEST_BUNDLES = path.join(root, 'lib');
    return startBackgroundBuilds(root, files, report);
  },
  startSharedServers: async (files, report) =>
    (await startSharedCluster(root, files, report)) ?? (await startSharedMongo(root, files, report)),
});
