export {
  getBundlePath as bundleOf,
  getProgramPath as programOf,
  hasFullPackage as hasPackage,
  IS_BUNDLED,
  PACKAGE_ROOT,
  PROGRAMS,
  requireFullPackage as requirePackage,
} from '../../../packages/service-kit/src/programs.ts';
