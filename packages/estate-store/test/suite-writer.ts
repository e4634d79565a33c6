import { openSqliteStore } from '@colonnade/estate-store';
import { runSuiteWriter } from './adapter-suite/crash-writer.ts';

/** The process that the adapter suite kills. It keeps writing to the estate file named in its argument. */
await runSuiteWriter(await openSqliteStore({ path: process.argv[2] ?? '' }));
