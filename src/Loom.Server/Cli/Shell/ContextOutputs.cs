using System.Text.Json.Serialization;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// One named set of saved connection settings (a context), in JSON output. <c>Current</c> is set only by
/// <c>loom context list</c>.
/// </summary>
internal sealed record ContextOutput(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Name,
    IEnumerable<string> Endpoints,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Cacert,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Cert,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Key,
    bool InsecureSkipTlsVerify,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? User,
    bool HasPassword,
    bool? Current
) : IJsonOutput;
