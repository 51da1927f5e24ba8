namespace Loom.Server.Cli.Shell;

/// <summary>Marks a type that a command prints as JSON. <see cref="OutputJson"/> must list it.</summary>
/// <remarks>
/// Scripts depend on the names and the order of its properties, so do not change them. A type that wraps a report is a
/// struct, because for a class the generator would write code for the whole report too.
/// </remarks>
internal interface IJsonOutput;
