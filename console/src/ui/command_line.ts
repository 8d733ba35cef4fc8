/** The arguments of a `holdfast` command. Names that look like options follow a `--`. */
export function commandLine(verb: string, names: string[], options: string[] = []): string[] {
  const isAmbiguous = names.some((name) => name.startsWith("-"));
  return isAmbiguous ? [verb, ...options, "--", ...names] : [verb, ...names, ...options];
}
