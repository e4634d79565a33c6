import { OPERATIONS, type Operation, type OperationExample } from '@colonnade/contracts';

/** One request: an operation and one of its examples. */
export type ExampleStep = { operation: Operation; example: OperationExample };

/** Lists every example of every operation in dependency order. See `OperationExample`. */
export function listExampleSteps(): readonly ExampleStep[] {
  const operations: readonly Operation[] = OPERATIONS;
  const isDeletion = ({ method }: Operation) => method === 'DELETE';
  const waiting = [
    ...operations.filter((operation) => !isDeletion(operation)),
    ...operations.filter(isDeletion).reverse(),
  ].flatMap((operation) => {
    const { example = {}, moreExamples = [] } = operation;
    return [example, ...moreExamples].map((variant) => ({ operation, example: variant }));
  });
  const steps: ExampleStep[] = [];
  const savedNames = new Set<string>();
  while (waiting.length > 0) {
    const index = waiting.findIndex(({ example }) => isReady(example, savedNames, waiting));
    const next = index < 0 ? undefined : waiting.splice(index, 1)[0];
    if (next === undefined)
      throw new Error(`would wait forever: ${waiting.map((step) => step.operation.name)}`);
    for (const name of Object.keys(next.example.keep ?? {})) savedNames.add(name);
    steps.push(next);
  }
  return steps;
}

function isReady(
  { keep: _, after = [], ...request }: OperationExample,
  savedNames: ReadonlySet<string>,
  waiting: readonly ExampleStep[],
): boolean {
  const placeholders = JSON.stringify(request).matchAll(/\$(\w+)/gu);
  return (
    Array.from(placeholders).every(([, name = '']) => savedNames.has(name)) &&
    !waiting.some(({ operation }) => after.includes(operation.name))
  );
}
