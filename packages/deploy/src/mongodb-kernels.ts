// The kernels that MongoDB 8 refuses. Both hosts and pods warn about them.
import { SERVER_PROGRAMS } from './parts.ts';
import { parseImage } from './server-versions.ts';

/**
 * Matches an image, or the output of `mongod --version`, whose kernel check has no upper bound. The check appeared after
 * 8.0.20, and got its bound in 8.0.30. The pattern also has to work in `grep -E`.
 */
export const UNBOUNDED_KERNEL_CHECK = /[v:]8[.]0[.]2[1-9]([^0-9]|$)/u;

export const describeUnboundedKernelCheck = (host: string, kernel: string): string =>
  `MongoDB 8.0.21 to 8.0.29 may refuse every kernel from 6.19 on, and ${host} has ${kernel}. Use MongoDB ${parseImage(SERVER_PROGRAMS.mongodb.image).version} or later`;
