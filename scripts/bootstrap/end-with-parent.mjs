// Preloaded into programs and test processes so that they exit with their parent instead of running on unnoticed.
import process from 'node:process';
import { onParentExit } from './parent.mjs';

onParentExit(() => process.kill(process.pid, 'SIGTERM'));
