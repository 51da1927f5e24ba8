using System.Text;
using Loom.Core.Model;
using Loom.Core.Options;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.AspNetCore.Records;

/// <summary>Finds the members that a written query names in a map's stored shape, as <see cref="StoredPlaces"/> does in a class.</summary>
/// <remarks>
/// An index serves only a query with equal terms, and a shape lacks some of what a term holds: whether the serializer ignores
/// case, the numbers of an enum, and what a converter writes. So where an index reads the same place, its term is taken.
/// </remarks>
internal sealed class ShapePlaces
{
    private readonly MapShape? shape;
    private readonly TypeShape[] types;
    private readonly Term[] indexed;

    public ShapePlaces(MapShape? shape, IEnumerable<StoredIndex> indexes)
    {
        this.shape = shape;
        types = shape?.Versions.GetValueOrDefault(shape.WrittenVersion) is { Format: ValueShape.Json } json
            ? json.Types
            : [];
        indexed =
        [
            .. indexes
                .Select(index => index.Definition.Selector)
                .SelectMany(selector => selector.Parts.Append(selector.Each).Append(selector.Where))
                .OfType<Term>()
                .SelectMany(AllIn),
        ];
        string[] forms = shape?.Key.Types[0].Forms[^1].Split(", ") ?? [KeyForms.String];
        KeyParts = [.. forms.Select((form, i) => new Term(TermKind.Key) { Position = i, Form = form })];
    }

    /// <summary>The term that reads each part of a key. Without a shape, that is a guess which no query can use.</summary>
    public Term[] KeyParts { get; }

    public QueryPlace Record =>
        shape is null || types.Length > 0
            ? new(new(TermKind.Record), types.FirstOrDefault())
            : throw new QueryTextException("the records of this map are no plain JSON", "filter and sort by key");

    public QueryPlace KeyPart(int position)
    {
        if (shape is null)
        {
            throw new QueryTextException(
                "the map has no shape, so the type of its key is not known",
                "read a record by its key with loom map get"
            );
        }

        MemberShape? part = shape.Key.Types[0].Members?.FirstOrDefault(one => one.Name == $"{position + 1}");
        Term term = KeyParts[position];

        // Only a table has such keys. No term reads them, but each row has its key as columns too.
        if (
            term.Form
            is KeyForms.Decimal
                or KeyForms.Double
                or KeyForms.Float
                or KeyForms.Duration
                or KeyForms.TimeOfDay
        )
        {
            throw new QueryTextException(
                $"a query cannot read a key of the form {term.Form}",
                $"write the name of the key's column, such as {shape.Table?.Key.ElementAtOrDefault(position) ?? "Id"}"
            );
        }

        return new(term, part is null ? null : shape.Key.Types[part.Type!.Value]) { Form = term.Form };
    }

    /// <summary>Returns the element of a list, or the value of a dictionary's entry, that a term gives.</summary>
    public QueryPlace ElementOf(QueryPlace list, Term term) =>
        new(term, list.Type?.Element is { } element ? types[element] : null);

    /// <summary>Returns a member of an object, or the entry of a dictionary.</summary>
    /// <param name="owner">The object or the dictionary.</param>
    /// <param name="name">The stored name. That of a member may be in another case.</param>
    /// <param name="depth">The number of loops around it.</param>
    public QueryPlace Member(QueryPlace owner, string name, int depth)
    {
        if (owner.Type is { Key: not null })
        {
            Term key = new(TermKind.Read, new Term(TermKind.ElementName) { Position = depth })
            {
                Form = KeyForms.String,
            };
            Term element = new(TermKind.Element) { Position = depth };
            return ElementOf(
                owner,
                new(TermKind.Last, owner.Term, Logic.In(key, Scalar.Of(name)), element) { Position = depth }
            );
        }

        TypeShape? type = owner.Type;
        if (Find(type, name) is { } own)
        {
            return PlaceOf(owner.Term, own);
        }

        if (OfDerivedTypes(owner, name) is { } derived)
        {
            return derived;
        }

        return owner.IsUntyped || type is { IsOpen: true } || name == type?.Discriminator
            ? new(
                Indexed(owner.Term, name, _ => true)
                    ?? new(TermKind.Member, owner.Term) { Name = name, SourceName = name }
            )
            : throw NoSuchName($"the stored shape has no member {name} there", name, type?.Members ?? []);
    }

    /// <summary>Reads the single value at a place.</summary>
    /// <param name="place">The place.</param>
    /// <param name="guess">The form to read if neither the shape nor an index knows it.</param>
    /// <returns>The value, or null if the place holds no single value of a known form.</returns>
    public QueryPlace? TryRead(QueryPlace place, string? guess = null)
    {
        if (place.Form is not null)
        {
            return place;
        }

        Term? known = Array.Find(indexed, one =>
            one.Kind is TermKind.Read or TermKind.EnumName && one.Operands[0].Equals(place.Term)
        );
        if (place.StoredForm == ShapeForms.EnumByName)
        {
            return ReadEnum(place, known is { Numbers: not null } ? known : null);
        }

        string? form = place.IsUntyped ? known?.Form ?? guess : place.FormToRead();
        return form is null
            ? null
            : place with
            {
                Term = new(TermKind.Read, place.Term) { Form = form },
                Form = form,
            };
    }

    /// <summary>Returns what the term of an enum may give for one of its values, which is written as its name or number.</summary>
    public static Scalar[] ValuesOf(QueryPlace value, string name)
    {
        MemberShape[] all = value.Type!.Cases ?? [];
        MemberShape[] same = Array.FindAll(all, one => IsNamed(one, name, StringComparer.Ordinal)) is [_, ..] exact
            ? exact
            : Array.FindAll(all, one => IsNamed(one, name, StringComparer.OrdinalIgnoreCase));
        if (same.Length == 0)
        {
            return
                value.StoredForm == ShapeForms.EnumByNumber && KeyPartText.ValueOf(KeyForms.Integer, name) is { } number
                ? [number]
                : throw NoSuchName($"the enum has no value {name}", name, all);
        }

        return Array.ConvertAll(same, one =>
            value.Term.Kind == TermKind.EnumName
                ? TextFunctions.ToUpper(Scalar.Of(one.Name))
                : StoredEnums.NumberOf(Scalar.Of(one.Name), value.Term.Numbers ?? new Dictionary<string, decimal>())
        );
    }

    private static bool IsNamed(MemberShape value, string name, StringComparer comparer) =>
        (value.Meanings ?? []).Append(value.Name).Contains(name, comparer);

    private static QueryPlace ReadEnum(QueryPlace place, Term? byNumbers)
    {
        MemberShape[] cases = place.Type!.Cases ?? [];
        if (byNumbers is null && Array.TrueForAll(cases, one => one.Default is null))
        {
            return place with { Term = new(TermKind.EnumName, place.Term), Form = KeyForms.String };
        }

        // A shape lists the single flags in each name, but not their numbers. Any distinct bits give the same answers.
        List<string> flags = [.. cases.SelectMany(FlagsIn).Distinct().Take(64)];
        SortedDictionary<string, decimal> numbers = new(StringComparer.Ordinal);
        foreach (MemberShape one in cases)
        {
            numbers[one.Name] = FlagsIn(one).Distinct().Sum(flag => (decimal)(1UL << flags.IndexOf(flag)));
        }

        Term term = byNumbers ?? new(TermKind.Read, place.Term) { Form = KeyForms.Integer, Numbers = numbers };
        return place with { Term = term, Form = KeyForms.Integer };

        static string[] FlagsIn(MemberShape value) =>
            $"{DefaultValues.Parse(value.Default)}".Split(" | ", StringSplitOptions.RemoveEmptyEntries);
    }

    private static IEnumerable<Term> AllIn(Term term) => term.Operands.SelectMany(AllIn).Prepend(term);

    private static MemberShape? Find(TypeShape? type, string name) =>
        type?.Members?.FirstOrDefault(one => one.Name == name)
        ?? type?.Members?.FirstOrDefault(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static QueryTextException NoSuchName(string problem, string name, MemberShape[] known)
    {
        string[] names = [.. known.Select(one => one.Meanings?.LastOrDefault() ?? one.Name)];
        return new(
            problem,
            Spelling.Nearest(name, names) is { } nearest ? $"did you mean {nearest}?"
                : names.Length > 0
                    ? $"write one of these, or put a text into quotes: {string.Join(", ", names.Take(30))}"
                : "loom map shapes shows the members"
        );
    }

    /// <summary>Returns a member that only derived types have. It is null in an object of another type.</summary>
    private QueryPlace? OfDerivedTypes(QueryPlace owner, string name)
    {
        MemberShape[] cases = [.. (owner.Type?.Cases ?? []).Where(one => one.Type is not null)];
        MemberShape[] having = Array.FindAll(cases, one => Find(types[one.Type!.Value], name) is not null);
        MemberShape[] members = Array.ConvertAll(having, one => Find(types[one.Type!.Value], name)!);
        if (members is not [var first, ..])
        {
            return null;
        }

        MemberShape member = Array.TrueForAll(members, one => one.Default == first.Default)
            ? first
            : first with
            {
                Default = null,
            };
        if (having.Length == cases.Length && owner.StoredForm == ShapeForms.AbstractObject)
        {
            return PlaceOf(owner.Term, member);
        }

        Term id = new(TermKind.Member, owner.Term)
        {
            Name = owner.Type!.Discriminator ?? ShapeForms.UsualDiscriminator,
        };
        Term test = having[0].Meanings is null
            ? Logic.In(new(TermKind.Read, id) { Form = KeyForms.String }, having.Select(one => Scalar.Of(one.Name)))
            : Logic.In(id, having.Select(one => Scalar.OfJson(Encoding.UTF8.GetBytes(one.Name))));
        return PlaceOf(new(TermKind.If, test, owner.Term, Term.Of(Scalar.Null)), member);
    }

    private QueryPlace PlaceOf(Term owner, MemberShape member)
    {
        Scalar usual = DefaultValues.Parse(member.Default) is { } json
            ? Scalar.OfJson(Encoding.UTF8.GetBytes(json.GetRawText()))
            : Scalar.Null;

        // An index leaves those members out of a default object that have their own default.
        Term? known = Indexed(owner, member.Name, one =>
            one.Value.Equals(usual) || (one.Value.Bytes is [(byte)'{', ..] && usual.Bytes is [(byte)'{', ..])
        );
        Term term = new(member.Default is null ? TermKind.RequiredMember : TermKind.Member, owner)
        {
            Name = member.Name,
            SourceName = member.Name,
            Value = usual,
        };
        return new(known ?? term, types[member.Type!.Value]);
    }

    private Term? Indexed(Term owner, string name, Func<Term, bool> fits) =>
        Array.Find(indexed, one =>
            one.Kind is TermKind.Member or TermKind.RequiredMember
            && one.Name == name
            && one.Operands[0].Equals(owner)
            && fits(one)
        )
            is { } found
            ? found with
            {
                Operands = [owner],
                SourceName = name,
            }
            : null;
}
