import { describeSalt } from './full-stack.ts';

await describeSalt({ version: '3006', install: 'files', cases: ['basics', 'others', 'outages'] });
