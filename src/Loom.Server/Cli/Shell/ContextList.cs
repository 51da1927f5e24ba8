using System.Text.Json.Serialization;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// The content of <c>contexts.json</c>: the connection settings that <c>loom context</c> has saved, each under a name.
/// One such entry is a context.
/// </summary>
internal sealed class ContextList
{
    public const int KnownFormat = 1;

    public int Format { get; set; } = KnownFormat;

    /// <summary>
    /// The name of the saved connection settings (context) that a command uses if it names neither a context nor
    /// endpoints, or null.
    /// </summary>
    public string? Current { get; set; }

    public Dictionary<string, Connection> Contexts { get; set; } = [];

    /// <summary>Returns the connection settings that <c>loom context</c> has saved under this name.</summary>
    /// <exception cref="CommandException">There is no such context.</exception>
    public Connection Find(string name) =>
        Contexts.GetValueOrDefault(name)
        ?? throw new CommandException(
            // This is a usage error, because a script would take "not found" for a key that does not exist.
            ExitCode.Usage,
            $"there is no context '{name}'",
            Contexts.Count == 0
                ? "add one with: loom context add NAME --endpoints host:port"
                : $"the contexts are {string.Join(", ", Contexts.Keys.Order(StringComparer.Ordinal))}"
        );
}

/// <summary>
/// The generated JSON serializer for <c>contexts.json</c>, where <c>loom context</c> saves connection settings.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(ContextList))]
internal sealed partial class ContextJson : JsonSerializerContext;
