// These imports give a text. page-imports.ts makes that text.

declare module '*?text' {
  const text: string;
  export default text;
}

declare module '*?bundle' {
  const text: string;
  export default text;
}
