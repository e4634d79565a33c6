import path from 'node:path';
import type { CliStep, StepContext } from '@colonnade/test-support/cli/harness';

const serviceArgs = (context: StepContext) => [context.uniqueName('billing')];
const keyDir = (context: StepContext) => path.join(context.dir, context.uniqueName('billing'));
const keyFileArgs = (context: StepContext) => ['--key-file', path.join(keyDir(context), 'key')];

/** These steps run in order, on a stack with an exchange and one pillar. */
export const EVENT_STEPS: readonly CliStep[] = [
  {
    command: 'bus exchange',
    args: (context) => ['--dir', context.dir],
    output: /key is in \S+exchange\.key/,
  },
  {
    command: 'service create',
    args: (context) => [...serviceArgs(context), '--type', 'paid', '--save', keyDir(context)],
    output: /-billing/,
  },
  {
    command: 'service trust',
    args: (context) => [
      ...serviceArgs(context),
      '--issuer',
      'https://cluster.example',
      '--subject',
      'web',
      '--audience',
      'colonnade',
    ],
    output: /Created enrollment \S+ of service \S+-billing; a host's key is colk_/,
  },
  {
    command: 'subscription set',
    args: (context) => [
      ...serviceArgs(context),
      'pillar.*',
      'shop:*',
      `${context.uniqueName('billing')}:*`,
      '--name-prefix',
      'app_',
    ],
    output: /Service \S+-billing now receives pillar\.\*, shop:\*/,
  },
  {
    command: 'events publish',
    args: (context) => ['paid', '[1.10]', ...keyFileArgs(context)],
    output: /^Published paid /,
  },
  { command: 'events receive', args: keyFileArgs, output: /"data":\[1\.10\]/ },
  {
    command: 'subscription get',
    args: serviceArgs,
    output: /dead_letters +0[\s\S]*app_/,
    terminalOutput: /app_[\s\S]*dead letters +0/,
    readOnly: true,
  },
  {
    command: 'subscription list',
    args: () => [],
    output: /-billing +pillar\.\*, .* inbox +\d+ +0/,
    readOnly: true,
  },
  { command: 'subscription secret', args: serviceArgs, output: /^(?:secret +)?whsec_/m },
  {
    command: 'subscription rotate-secret',
    args: serviceArgs,
    output: /has\s+no\s+webhook/,
    code: 5,
    json: 'none',
  },
  {
    command: 'events list',
    args: () => ['pillar.*', '--since', '1h'],
    output: /colonnade\.pillar\.cre/,
    readOnly: true,
  },
  { command: 'events retry-hooks', args: () => ['1'], output: /Queued the hooks for event 1/ },
  {
    command: 'generation run',
    args: () => ['--wait'],
    output: /causes +asked for by[\s\S]*Fetch all information +\d+ ms/,
    readOnly: true,
  },
  {
    command: 'generation status',
    args: () => [],
    output: /running +-[\s\S]*last +\d/,
    terminalOutput: /^No generation is running/,
    readOnly: true,
  },
  { command: 'events replay', args: serviceArgs, output: /no dead letters/ },
  {
    command: 'events discard',
    args: (context) => [...serviceArgs(context), '--yes'],
    output: /no dead letters/,
  },
  {
    command: 'subscription delete',
    args: (context) => [...serviceArgs(context), '--yes'],
    output: /-billing/,
  },
];
