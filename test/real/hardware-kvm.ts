import { existsSync, readFileSync } from 'node:fs';

/**
 * Whether the VM suites must run their guests with KVM. This deliberately avoids lab's own probe, which they test.
 * Without the CPU flag, /dev/kvm may belong to kvm_pvm, which cannot boot a stock kernel.
 */
export const hasHardwareKvm =
  process.env.LAB_ACCEL !== 'tcg' &&
  existsSync('/dev/kvm') &&
  /^flags.*\b(vmx|svm)\b/m.test(readFileSync('/proc/cpuinfo', 'utf8'));
