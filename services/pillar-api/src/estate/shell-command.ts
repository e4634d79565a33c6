import { shellQuote } from '@colonnade/contracts/shell-quote';

/** Joins words into a line that is safe to paste into a shell. */
export function formatShellCommand(args: readonly string[]): string {
  return args.map(quote).join(' ');
}

function quote(word: string): string {
  return /^[\w./:@-]+$/u.test(word) ? word : shellQuote(word);
}
