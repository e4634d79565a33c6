import path from 'node:path';
import type { CliStep, StepContext } from '../support.ts';

const serviceArgs = (context: StepContext) => [context.own('billing')];
const keyDir = (context: StepContext) => path.join(context.dir, context.own('billing'));
const keyFileArgs = (context: StepContext) => ['--key-file', path.join(keyDir(context), 'key')];

/** These steps run in order, on a stack with an exchange and one pillar. */
export const EVENT_STEPS: readonly CliStep[] = [
  { command: 'bus exchange', args: (context) => ['--dir', context.dir], shows: /key is in \S+exchange\.key/ },
  {
    command: 'service create',
    args: (context) => [...serviceArgs(context), '--type', 'paid', '--save', keyDir(context)],
    shows: /-billing/,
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
    shows: /Created enrollment \S+ of service \S+-billing; a host's key is colk_/,
  },
  {
    command: 'subscription set',
    args: (context) => [
      ...serviceArgs(context),
      'pillar.*',
      'shop:*',
      `${context.own('billing')}:*`,
      '--name-prefix',
      'app_',
    ],
    shows: /Service \S+-billing now receives pillar\.\*, shop:\*/,
  },
  {
    command: 'events publish',
    args: (context) => ['paid', '[1.10]', ...keyFileArgs(context)],
    shows: /^Published paid /,
  },
  { command: 'events receive', args: keyFileArgs, shows: /"data":\[1\.10\]/ },
  {
    command: 'subscription get',
    args: serviceArgs,
    shows: /dead_letters +0[\s\S]*app_/,
    tells: /app_[\s\S]*dead letters +0/,
    reads: true,
  },
  {
    command: 'subscription list',
    args: () => [],
    shows: /-billing +pillar\.\*, .* inbox +\d+ +0/,
    reads: true,
  },
  { command: 'subscription secret', args: serviceArgs, shows: /^(?:secret +)?whsec_/m },
  {
    command: 'events list',
    args: () => ['pillar.*', '--since', '1h'],
    shows: /colonnade\.pillar\.cre/,
    reads: true,
  },
  { command: 'events retry-hooks', args: () => ['1'], shows: /Queued the hooks for event 1/ },
  {
    command: 'generation run',
    args: () => ['--wait'],
    shows: /causes +asked for by[\s\S]*Fetch all information +\d+ ms/,
    reads: true,
  },
  {
    command: 'generation status',
    args: () => [],
    shows: /running +-[\s\S]*last +\d/,
    tells: /^No generation is running/,
    reads: true,
  },
  { command: 'events replay', args: serviceArgs, shows: /no dead letters/ },
  {
    command: 'events discard',
    args: (context) => [...serviceArgs(context), '--yes'],
    shows: /no dead letters/,
  },
  {
    command: 'subscription delete',
    args: (context) => [...serviceArgs(context), '--yes'],
    shows: /-billing/,
  },
];
