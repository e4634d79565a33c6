/**
 * Finds the patterns that a pattern may overlap, without looking at the others. Two patterns can only overlap if one's
 * start begins the other's, and the same holds for their ends.
 */
export function createPatternIndex<Entry>() {
  const entries: Entry[] = [];
  const starts = createPrefixIndex();
  const ends = createPrefixIndex();
  return {
    add(pattern: string, entry: Entry): void {
      starts.add(getStart(pattern), entries.length);
      ends.add(getReversedEnd(pattern), entries.length);
      entries.push(entry);
    },
    /** Returns entries in the order that they were added in. */
    listCandidates(pattern: string): Entry[] {
      const byStart = starts.findRelated(getStart(pattern));
      const byEnd = ends.findRelated(getReversedEnd(pattern));
      const positions = (countAll(byStart) <= countAll(byEnd) ? byStart : byEnd).flat();
      return positions.sort((a, b) => a - b).map((position) => entries[position] as Entry);
    },
  };
}

const getStart = (pattern: string) => pattern.split('*')[0] ?? '';
const getReversedEnd = (pattern: string) => (pattern.split('*').at(-1) ?? '').split('').reverse().join('');
const countAll = (lists: readonly number[][]) => lists.reduce((sum, list) => sum + list.length, 0);

type TrieNode = { endingHere: number[]; endingBelow: number[]; children: Map<string, TrieNode> };

function createPrefixIndex() {
  const createNode = (): TrieNode => ({ endingHere: [], endingBelow: [], children: new Map() });
  const root = createNode();
  return {
    add(text: string, position: number): void {
      let node = root;
      for (const char of text.split('')) {
        node.endingBelow.push(position);
        const child = node.children.get(char) ?? createNode();
        node.children.set(char, child);
        node = child;
      }
      node.endingHere.push(position);
    },
    /** Returns the positions of the strings that begin this one, or that it begins. */
    findRelated(text: string): number[][] {
      const related = [root.endingHere];
      let node: TrieNode | undefined = root;
      for (const char of text.split('')) {
        node = node.children.get(char);
        if (node === undefined) return related;
        related.push(node.endingHere);
      }
      return [...related, node.endingBelow];
    },
  };
}
