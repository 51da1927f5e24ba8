using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Server.Cli;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Tests.Cli;

[TestFixture]
internal sealed class OutputJsonTests
{
    [Test]
    public void The_serializer_knows_every_record_that_a_command_may_print()
    {
        Type[] outputs =
        [
            .. typeof(IJsonOutput)
                .Assembly.GetTypes()
                .Where(type => type.IsClass && type.IsAssignableTo(typeof(IJsonOutput))),
        ];
        Assert.That(outputs, Does.Contain(typeof(StatusOutput)));
        Assert.That(outputs.Where(type => OutputJson.Default.GetTypeInfo(type) is null), Is.Empty);
    }

    [Test]
    public void Text_is_not_escaped_for_HTML_and_other_bytes_are_base64()
    {
        KeyValue pair = new("<é>"u8.ToArray(), (byte[])[0xFB, 0xFF], default, default, version: 3, LeaseId.None);
        using StringWriter text = new();
        new DataWriter(text, OutputMode.Json, isTerminal: false).Json(PairOutput.Of(pair));
        Assert.That(
            text.ToString().TrimEnd(),
            Is.EqualTo(
                """{"format":1,"key":"<é>","value_base64":"+/8=","create_revision":0,"mod_revision":0,"version":3,"lease":0}"""
            )
        );
    }

    /// <summary>Members that were added without a name all have the empty one.</summary>
    [Test]
    public void A_name_may_occur_twice()
    {
        NamedValues values = new([("", JsonValue.Create("refused")), ("", JsonValue.Create(1.5))]);
        Assert.That(
            JsonSerializer.Serialize(values, OutputJson.Default.NamedValues),
            Is.EqualTo("""{"":"refused","":1.5}""")
        );
    }
}
