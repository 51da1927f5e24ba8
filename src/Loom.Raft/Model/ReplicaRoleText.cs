using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>
/// Converts a <see cref="ReplicaRole"/> to its text, such as "leader", for logs, messages and the JSON of a status.
/// </summary>
internal sealed class ReplicaRoleText : JsonStringEnumConverter<ReplicaRole>
{
    /// <summary>Creates the JSON converter, which reads and writes roles in camel case.</summary>
    public ReplicaRoleText()
        : base(JsonNamingPolicy.CamelCase) { }

    /// <summary>Returns the text of <paramref name="role"/>.</summary>
    public static string Of(ReplicaRole role) => JsonNamingPolicy.CamelCase.ConvertName(role.ToString());
}
