// An import of a script gives its text. script-imports.ts makes that text.

declare module '*.sh' {
  const text: string;
  export default text;
}

declare module '*.bash' {
  const text: string;
  export default text;
}

declare module '*.zsh' {
  const text: string;
  export default text;
}

declare module '*.fish' {
  const text: string;
  export default text;
}

declare module '*.pl' {
  const text: string;
  export default text;
}

declare module '*.py' {
  const text: string;
  export default text;
}
