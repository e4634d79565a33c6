import { describeMasterInUse } from './master-in-use.ts';

await describeMasterInUse('3008');
