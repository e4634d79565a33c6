import { renderBusPage } from './bus.ts';
import { renderChecksPage } from './checks.ts';
import { renderColonnadeYamlPage } from './colonnade-yaml.ts';
import { renderCommandsPage } from './commands.ts';
import { renderErrorsPage } from './errors.ts';
import { renderHealthPage } from './health.ts';
import { renderHooksPage } from './hooks.ts';
import { renderHttpPage } from './http.ts';
import { renderLimitsPage } from './limits.ts';
import { renderMetricsPage } from './metrics.ts';
import { renderSettingsPage } from './settings.ts';

/** The generated pages, by their path in the repository. */
export const REFERENCE_PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/http.md': renderHttpPage,
  'docs/reference/cli.md': renderCommandsPage,
  'docs/reference/settings.md': renderSettingsPage,
  'docs/reference/colonnade-yaml.md': renderColonnadeYamlPage,
  'docs/reference/metrics.md': renderMetricsPage,
  'docs/reference/health.md': renderHealthPage,
  'docs/reference/limits.md': renderLimitsPage,
  'docs/reference/checks.md': renderChecksPage,
  'docs/reference/errors.md': renderErrorsPage,
  'docs/reference/bus.md': renderBusPage,
  'docs/reference/hooks.md': renderHooksPage,
};
