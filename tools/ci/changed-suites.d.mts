interface Suite {
  readonly covers: readonly string[];
  readonly files?: readonly string[];
}

export function selectAffectedSuites<T extends Suite>(suites: readonly T[], paths: readonly string[]): T[];
export function listChangedPaths(base: string): string[];
