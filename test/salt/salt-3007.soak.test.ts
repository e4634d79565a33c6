import { describeSalt } from './full-stack.ts';

await describeSalt({ version: '3007', install: 'package', cases: ['basics'] });
