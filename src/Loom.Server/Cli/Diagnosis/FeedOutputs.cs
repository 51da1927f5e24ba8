using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

internal sealed record AuditOutput(
    string Cursor,
    string Time,
    long ClusterTimeMicros,
    long Revision,
    string Actor,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? User,
    string Operation,
    NamedValues Details,
    IEnumerable<KeyOutput> Keys
) : IJsonOutput
{
    public static AuditOutput Of(AuditEntry record) =>
        new(
            record.Cursor,
            SinceOption.Text(record.TimeMicros),
            record.ClusterTimeMicros,
            record.Revision,
            record.Actor,
            DataWriter.NullIfEmpty(record.User),
            record.Operation,
            new NamedValues(record.Details.Select(detail => (detail.Name, JsonValue.Create(detail.Text)))),
            [
                .. record.Written.Select(key => KeyOutput.Of(key.Memory, "put")),
                .. record.Deleted.Select(key => KeyOutput.Of(key.Memory, "delete")),
            ]
        );
}

internal sealed record EventOutput(
    string Time,
    string Member,
    string Datacenter,
    string Level,
    int Id,
    string Name,
    string Text
) : IJsonOutput
{
    public static EventOutput Of(MemberEvent one) =>
        new(SinceOption.Text(one.TimeMicros), one.Member, one.Datacenter, one.Level, one.Id, one.Name, one.Text);
}

internal sealed record EventListOutput(IEnumerable<EventOutput> Events) : IJsonOutput;
