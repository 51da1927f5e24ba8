using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>One record in the JSON output of <c>loom audit</c>.</summary>
internal readonly struct AuditOutput(AuditEntry record) : IJsonOutput
{
    public string Cursor => record.Cursor;
    public string Time => SinceOption.Text(record.TimeMicros);
    public long ClusterTimeMicros => record.ClusterTimeMicros;
    public long Revision => record.Revision;
    public string Actor => record.Actor;

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? User => DataWriter.NullIfEmpty(record.User);
    public string Operation => record.Operation;
    public NamedValues Details => new(record.Details.Select(detail => (detail.Name, JsonValue.Create(detail.Text))));
    public IEnumerable<KeyOutput> Keys =>
        [
            .. record.Written.Select(key => KeyOutput.Of(key.Memory, "put")),
            .. record.Deleted.Select(key => KeyOutput.Of(key.Memory, "delete")),
        ];
}

/// <summary>One event in the JSON output of <c>loom events</c>.</summary>
internal readonly struct EventOutput(MemberEvent one) : IJsonOutput
{
    public string Time => SinceOption.Text(one.TimeMicros);
    public string Member => one.Member;
    public string Datacenter => one.Datacenter;
    public string Level => one.Level;
    public int Id => one.Id;
    public string Name => one.Name;
    public string Text => one.Text;
}
