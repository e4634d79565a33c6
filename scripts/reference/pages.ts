import { busPage } from './bus.ts';
import { checksPage } from './checks.ts';
import { commandsPage } from './commands.ts';
import { errorsPage } from './errors.ts';
import { healthPage } from './health.ts';
import { hooksPage } from './hooks.ts';
import { httpPage } from './http.ts';
import { limitsPage } from './limits.ts';
import { metricsPage } from './metrics.ts';
import { settingsPage } from './settings.ts';

/** The generated pages, by their path in the repository. */
export const REFERENCE_PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/http.md': httpPage,
  'docs/reference/cli.md': commandsPage,
  'docs/reference/settings.md': settingsPage,
  'docs/reference/metrics.md': metricsPage,
  'docs/reference/health.md': healthPage,
  'docs/reference/limits.md': limitsPage,
  'docs/reference/checks.md': checksPage,
  'docs/reference/errors.md': errorsPage,
  'docs/reference/bus.md': busPage,
  'docs/reference/hooks.md': hooksPage,
};
