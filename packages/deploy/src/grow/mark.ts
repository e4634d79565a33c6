// The first host's note that its data has been copied for a cluster. From then on, that copy is the installation.
import { z } from 'zod';
import { STARTED_DIGESTS_DIR } from '../hosts/install.ts';

/** Hidden, so that it stays when the host's data is moved aside. It is cleared along with the restore's mark. */
export const GROWTH_MARK_FILE = `${STARTED_DIGESTS_DIR}/.growth`;

const zGrowthMark = z.object({
  /** Identifies the copy. The restore's marks have the same ID while it is loaded. */
  id: z.string(),
  hosts: z.array(z.string()),
  /** The operator's machine and the folder that has the copy. */
  copied_to: z.string(),
});

export type GrowthMark = z.infer<typeof zGrowthMark>;

export const parseGrowthMark = (text: string): GrowthMark | undefined =>
  text === '' ? undefined : zGrowthMark.parse(JSON.parse(text));

/** The script reads the mark from its input. */
export const WRITE_GROWTH_MARK_SCRIPT = `cat >${GROWTH_MARK_FILE}.new; sync ${GROWTH_MARK_FILE}.new
mv ${GROWTH_MARK_FILE}.new ${GROWTH_MARK_FILE}; sync ${STARTED_DIGESTS_DIR}`;
