export { describeFill, type Finding, unanswering } from '@colonnade/contracts';
