import path from 'node:path';
import type { Step, StepContext } from '../support.ts';

const service = (m: StepContext) => [m.own('billing')];
const keyDir = (m: StepContext) => path.join(m.dir, m.own('billing'));
const asService = (m: StepContext) => ['--key-file', path.join(keyDir(m), 'key')];

/** These steps run in order, on a stack with an exchange and one pillar. */
export const EVENT_STEPS: readonly Step[] = [
  { command: 'bus exchange', args: (m) => ['--dir', m.dir], shows: /key is in \S+exchange\.key/ },
  {
    command: 'service create',
    args: (m) => [...service(m), '--type', 'paid', '--save', keyDir(m)],
    shows: /-billing/,
  },
  {
    command: 'service trust',
    args: (m) => [
      ...service(m),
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
    args: (m) => [...service(m), 'pillar.*', 'shop:*', `${m.own('billing')}:*`, '--name-prefix', 'app_'],
    shows: /Service \S+-billing now receives pillar\.\*, shop:\*/,
  },
  { command: 'events publish', args: (m) => ['paid', '[1.10]', ...asService(m)], shows: /^Published paid / },
  { command: 'events receive', args: asService, shows: /"data":\[1\.10\]/ },
  {
    command: 'subscription get',
    args: service,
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
  { command: 'subscription secret', args: service, shows: /^(?:secret +)?whsec_/m },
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
  { command: 'events replay', args: service, shows: /no dead letters/ },
  { command: 'events discard', args: (m) => [...service(m), '--yes'], shows: /no dead letters/ },
  { command: 'subscription delete', args: (m) => [...service(m), '--yes'], shows: /-billing/ },
];
