// Reads a JSON list of formatting calls from stdin, and prints Intl's result for each as a list
// of {type, value} parts. The result is null for a locale that Node does not have.
const calls = JSON.parse(require('fs').readFileSync(0, 'utf8'));
const formats = new Map();

function formatFor({Locale, Function, Argument}) {
  const date = {calendar: 'gregory', numberingSystem: 'latn', timeZone: 'Europe/Berlin'};
  const format = {
    number: () => new Intl.NumberFormat(Locale),
    money: () => new Intl.NumberFormat(Locale, {style: 'currency', currency: Argument}),
    date: () => new Intl.DateTimeFormat(Locale, {...date, dateStyle: Argument}),
    time: () => new Intl.DateTimeFormat(Locale, {...date, timeStyle: Argument}),
  }[Function]();
  return format.resolvedOptions().locale === Locale ? format : null;
}

console.log(JSON.stringify(calls.map(call => {
  const key = [call.Locale, call.Function, call.Argument].join();
  if (!formats.has(key)) formats.set(key, formatFor(call));
  const isNumber = call.Function === 'number' || call.Function === 'money';
  return formats.get(key)?.formatToParts(isNumber ? call.Value : new Date(call.Value)) ?? null;
})));
