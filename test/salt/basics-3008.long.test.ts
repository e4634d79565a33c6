import { describeSalt } from './full-stack.ts';

await describeSalt({ version: '3008', install: 'package', cases: ['basics'] });
