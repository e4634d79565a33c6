// Runs the examples of deploy, doctor and backup on a simulated host.
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { commandLine } from '../../packages/cli/src/terminal/command-line.ts';
import { type Host, startHosts } from '../deploy/hosts.ts';
import { checkout, createOperator, type Operator } from '../deploy/operator.ts';
import { skipWithoutProxy } from '../deploy/programs.ts';
import { skipWithoutNodes, skipWithoutSystemd } from '../support/kube-nodes/network.ts';
import { skipWithoutMongod } from '../support/mongo.ts';
import { waitFor } from '../support/wait-for.ts';
import { onHosts } from './examples.ts';

const skip = skipWithoutNodes() || skipWithoutSystemd() || skipWithoutProxy() || (await skipWithoutMongod());
const rankOf = (example: string) =>
  ['deploy', 'backup', 'doctor'].findIndex((word) => example.includes(word));

describe('the examples of --help for hosts', { skip, timeout: 1_200_000 }, () => {
  const owned = new AsyncDisposableStack();
  let host: Host;
  let operator: Operator;

  before(async () => {
    const { all, ssh } = owned.use(await startHosts());
    [host] = all;
    operator = owned.use(await createOperator());
    const release = operator.at('release.tar.gz');
    await promisify(execFile)(process.execPath, [`${checkout}/scripts/release.ts`, '--archive', release]);
    await operator.describe({ hosts: [host.address], release, ssh, url: `https://${host.address}:8443` });
  });
  after(() => owned.disposeAsync());

  for (const example of onHosts.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    test(example, async () => {
      if (/^backup restore \S+$/u.test(example)) await host.destroy().then(host.boot);
      const run = () => operator.run(commandLine(example).replace('--replace', '--replace --yes'));
      await (example === 'doctor'
        ? waitFor('a healthy host', run, { limitMs: 150_000, everyMs: 1000 })
        : run());
    });
  }
});
