import { openMongoStore } from '@colonnade/estate-store';
import { runSuiteWriter } from './adapter-suite/crash-writer.ts';

/** The process that the adapter suite kills. It keeps writing to the estate named in its environment. */
await runSuiteWriter(await openMongoStore(JSON.parse(process.env.COLONNADE_TEST_STORE ?? '{}')));
