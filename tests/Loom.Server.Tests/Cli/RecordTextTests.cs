using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Records;

namespace Loom.Server.Tests.Cli;

/// <summary>The text of keys and values that <c>loom map</c> and the dashboard share.</summary>
[TestFixture]
internal sealed class RecordTextTests
{
    private static readonly (object Key, string Text)[] Keys =
    [
        (42L, "42"),
        (-7, "-7"),
        (long.MinValue, "-9223372036854775808"),
        (ulong.MaxValue, "18446744073709551615"),
        ("42", "\"42\""),
        ("007", "007"),
        ("", "\"\""),
        ("Zoë", "Zoë"),
        ("Doe, \"Ann\"", "\"Doe, \\\"Ann\\\"\""),
        ("a\n\u202E", "\"a\\x0a\\xe2\\x80\\xae\""),
        (("acme", 42, true), "acme,42,true"),
        (DateTime.UnixEpoch, "1970-01-01T00:00:00.0000000Z"),
    ];

    [Test]
    public void Keys_are_shown_as_people_write_them()
    {
        foreach ((object key, string text) in Keys)
        {
            byte[] stored = Encoding.UTF8.GetBytes(new KeyFormat(key.GetType()).Write(key));
            Assert.That(RecordKeyText.Show(stored), Is.EqualTo(text));
            Assert.That(RecordKeyText.Parse(text), Is.EqualTo(stored), text);
        }
    }

    [Test]
    public void Any_stored_key_comes_back_from_its_text()
    {
        string[] texts =
        [
            "\0",
            "\u0001",
            "-",
            "0",
            "42",
            "0000000000",
            "9223372036854775808",
            ",",
            "\"",
            "\\",
            "x41",
            " ",
            "é",
            "😀",
        ];
        byte[][] pieces =
        [
            [0xFF],
            [0xC3],
            .. texts.Select(Encoding.UTF8.GetBytes),
        ];
        Random random = new(1);
        for (int i = 0; i < 5_000; i++)
        {
            byte[] stored = [.. random.GetItems(pieces, random.Next(6)).SelectMany(piece => piece)];
            string text = RecordKeyText.Show(stored);
            Assert.That(RecordKeyText.Parse(text), Is.EqualTo(stored), text);
            Assert.That(RecordKeyText.Readings(text)[0], Is.EqualTo(stored), text);
            Assert.That(RecordKeyText.Readings(RecordKeyText.ShowQuoted(stored)), Is.EqualTo(new[] { stored }), text);
        }
    }

    [TestCase("""{ "a b" : "Zo\u00EB \uD83D\uDE00 \u002B" }""", """{"a b":"Zoë 😀 +"}""")]
    [TestCase("[1.10,\n 9007199254740993]", "[1.10,9007199254740993]")]
    [TestCase("""["\u0022\u005C\\u00EB\n"]""", """["\"\\\\u00EB\n"]""")]
    [TestCase("[\"\\u001b\u009B\u2028\"]", """["\u001B\u009B\u2028"]""")]
    public void Readable_JSON_is_the_same_value_on_one_line(string stored, string shown)
    {
        Assert.That(RecordJson.Readable(Encoding.UTF8.GetBytes(stored)), Is.EqualTo(shown));
        Assert.That(JsonElement.DeepEquals(JsonElement.Parse(stored), JsonElement.Parse(shown)), Is.True);
    }

    [TestCase("", null)]
    [TestCase("{", null)]
    [TestCase("1 2", null)]
    [TestCase("\"\\uD83D\"", "\"\\uD83D\"")]
    public void What_is_broken_is_not_rewritten(string stored, string? shown) =>
        Assert.That(RecordJson.Readable(Encoding.UTF8.GetBytes(stored)), Is.EqualTo(shown));
}
