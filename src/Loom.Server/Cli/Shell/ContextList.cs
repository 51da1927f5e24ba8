using System.Text.Json.Serialization;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>The content of the file of contexts.</summary>
internal sealed class ContextList
{
    public const int KnownFormat = 1;

    public int Format { get; set; } = KnownFormat;

    /// <summary>The context of commands that name neither a context nor endpoints.</summary>
    public string? Current { get; set; }

    public Dictionary<string, Connection> Contexts { get; set; } = [];

    /// <exception cref="CommandException">There is none of that name.</exception>
    public Connection Find(string name) =>
        Contexts.GetValueOrDefault(name)
        ?? throw new CommandException(
            // Not "not found": a script would take that for a key that does not exist.
            ExitCode.Usage,
            $"there is no context '{name}'",
            Contexts.Count == 0
                ? "add one with: loom context add NAME --endpoints host:port"
                : $"the contexts are {string.Join(", ", Contexts.Keys.Order(StringComparer.Ordinal))}"
        );
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(ContextList))]
internal sealed partial class ContextJson : JsonSerializerContext;
