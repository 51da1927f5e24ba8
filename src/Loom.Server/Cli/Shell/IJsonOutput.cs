namespace Loom.Server.Cli.Shell;

/// <summary>
/// A record that a command prints as JSON. <see cref="OutputJson"/> must list it. Scripts read the names and the order
/// of its properties, so do not change them.
/// One that wraps a report is a struct. For a class, the generator would write code for the whole report too.
/// </summary>
internal interface IJsonOutput;
