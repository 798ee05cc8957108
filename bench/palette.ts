/** The colours of the plots, for each colour scheme. */
export const light = {
  sheet: '#fffefb',
  ink: '#1f2a33',
  faint: '#56636e',
  grid: '#dcd7cb',
  blue: '#1272a5',
  orange: '#c2570c',
  green: '#2a7d46',
}
export const dark = {
  sheet: '#1a2227',
  ink: '#e9eeee',
  faint: '#a5b1b7',
  grid: '#2f3a41',
  blue: '#62bdf0',
  orange: '#ff9c52',
  green: '#6fcf8f',
}
