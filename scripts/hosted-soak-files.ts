// Prints the test files that can run on GitHub's runners, which have neither Debian nor cgroup v1. Leaving out the
// others lets the workflow count every skipped test as a failure.
import path from 'node:path';
import { createModuleGraph } from '../test/runner/module-graph.ts';
import { selectFiles } from '../test/runner/select-files.ts';

const root = path.dirname(import.meta.dirname);
const UNAVAILABLE_HELPERS = ['test/deploy/container-tools.ts', 'test/support/kubeadm/node.ts'];

const modules = createModuleGraph(root);
for (const file of await selectFiles(root, { suite: 'soak', paths: [] })) {
  const loadedFiles = modules.listLoadedFiles([file]);
  if (!UNAVAILABLE_HELPERS.some((helper) => loadedFiles.includes(helper))) console.log(file);
}
