using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>The text of a role in logs, on the wire and in the JSON of a status: "leader".</summary>
internal sealed class ReplicaRoleText : JsonStringEnumConverter<ReplicaRole>
{
    /// <summary>Writes the text of a role as JSON, and reads it.</summary>
    public ReplicaRoleText()
        : base(JsonNamingPolicy.CamelCase) { }

    /// <summary>The text of <paramref name="role"/>.</summary>
    public static string Of(ReplicaRole role) => JsonNamingPolicy.CamelCase.ConvertName(role.ToString());
}
