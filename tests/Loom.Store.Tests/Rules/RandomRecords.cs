using System.Text;
using Loom.Core.Model;

namespace Loom.Store.Tests.Rules;

/// <summary>Draws records for two maps, and has an index of each form on them. Few values make them collide often.</summary>
internal sealed class RandomRecords(Random random)
{
    private static readonly Term Record = new(TermKind.Record);
    private static readonly Term Element = new(TermKind.Element);
    private static readonly Term Name = Read(Member("Name"));
    private static readonly Term Size = Read(Member("Size"), KeyForms.Integer);
    private static readonly Term At = Read(Member("At"), KeyForms.Time);
    private static readonly Term IsLarge = new(TermKind.Less, Term.Of(Scalar.Of(1)), Size);
    private static readonly Term Code = Read(Member("Code") with { Value = Scalar.OfJson("\"none\""u8.ToArray()) });

    // Two of the times are the same moment, and two show the same clock.
    private static readonly (string Name, string[] Values)[] Members =
    [
        ("Name", ["null", "\"ann\"", "\"Ann\"", "\"bob\"", "\"Zoë\"", "\"\""]),
        ("Size", ["null", "0", "1", "2", "-3", "40"]),
        ("At", ["null", "\"2027-01-05T10:00:00Z\"", "\"2027-01-05T12:00:00+02:00\"", "\"2027-01-05T10:00:00-05:00\""]),
        ("Code", ["null", "\"none\"", "\"x\"", "\"y\""]),
        ("Tags", ["null", "[]", "[\"a\"]", "[\"b\",\"a\",\"b\"]", "[\"c\",null]", "{\"k\":\"a\"}"]),
    ];

    public static MapKeys[] Maps { get; } = [new("m"), new("m/n")];

    public static IndexDefinition[] Indexes { get; } =
    [
        Index("name", new([Name])),
        Index("unique-name", new([new(TermKind.Lower, Name)]), isUnique: true),
        Index("tuple", new([Name, Size, At])),
        Index("unique-tuple", new([Size, Name]), isUnique: true),
        Index("partial", new([Name], Where: IsLarge)),
        Index("unique-partial", new([At], Where: IsLarge), isUnique: true),
        Index("unique-default", new([Code]), isUnique: true),
        Index("unique-mixed", new([Code, Size]), isUnique: true),
        Index("unique-mixed-last", new([Size, Code]), isUnique: true),
        Index("unique-defaults", new([Code, new(TermKind.Upper, Code)]), isUnique: true),
        Index("required", new([Read(Member("Code") with { Kind = TermKind.RequiredMember })])),
        Index("unique-required", new([Read(Member("At") with { Kind = TermKind.RequiredMember })]), isUnique: true),
        Index("tags", new([Read(Element), Size], Member("Tags"))),
        Index(
            "unique-tags",
            new([Read(Element)], Member("Tags"), new(TermKind.Less, Term.Of(Scalar.Of("a")), Read(Element))),
            isUnique: true
        ),
        Index("key", new([new(TermKind.Key) { Form = KeyForms.String }, Size])),
    ];

    /// <summary>Returns a stored value. One in twenty is no record, or has a member of another type.</summary>
    public byte[] Value()
    {
        IEnumerable<string> members =
            from member in Members
            where random.Next(6) > 0
            select $"\"{member.Name}\":{member.Values[random.Next(member.Values.Length)]}";
        string json = random.Next(40) switch
        {
            0 => "no JSON",
            1 => """{"Size":"many"}""",
            _ => $"{{{string.Join(',', members)}}}",
        };
        return RecordVersion.Add(random.Next(8) == 0 ? 2 : 1, Encoding.UTF8.GetBytes(json));
    }

    private static Term Member(string name) => new(TermKind.Member, Record) { Name = name };

    private static Term Read(Term json, string form = KeyForms.String) => new(TermKind.Read, json) { Form = form };

    private static IndexDefinition Index(string name, IndexSelector selector, bool isUnique = false) =>
        new(name, KeyForms.String, isUnique, selector);
}
