namespace Loom.Server.Cli.Shell;

/// <summary>
/// A record that a command prints as JSON. <see cref="OutputJson"/> must list it. Scripts read the names and the order
/// of its properties, so do not change them.
/// </summary>
internal interface IJsonOutput;
