import { checkout } from './operator.ts';

/** Builds a second release, in which each service's process title is "second SERVICE". */
export const BUILD_SECOND_RELEASE = `'${process.execPath}' '${checkout}/scripts/release.ts' --folder second/colonnade
echo "if (require('node:worker_threads').isMainThread) process.title = 'second ' + require('node:path').basename(process.argv[1], '.cjs');" >>second/colonnade/lib/warm-start.cjs
tar -C second -cf - colonnade | gzip -1 >second.tar.gz`;
