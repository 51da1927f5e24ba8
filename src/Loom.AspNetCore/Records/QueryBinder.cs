using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>Translates a written filter or sort into the terms that <see cref="TermTranslator"/> makes of the same C#.</summary>
/// <remarks>A written value has no type of its own. It takes that of what it is compared with, so a text can be a date.</remarks>
internal sealed partial class QueryBinder(ShapePlaces places)
{
    private const string KeyName = "key";
    private const string RecordName = "_";

    // The parameters of the lambdas around the present node, from the outermost.
    private readonly List<(string Name, QueryPlace Element)> loops = [];

    /// <exception cref="QueryTextException">The filter does not fit the map.</exception>
    public Term ConditionOf(QuerySyntax node) => ValueOf(node, KeyForms.Bool).Term;

    /// <exception cref="QueryTextException">The sort does not fit the map.</exception>
    public RowOrder OrderOf(List<(QuerySyntax Key, bool IsDescending)> order)
    {
        List<SortKey> keys = [];
        foreach ((QuerySyntax key, bool isDescending) in order)
        {
            if (!IsKey(key))
            {
                keys.Add(new(ValueOf(key).Term, isDescending));
            }
            else if (Array.TrueForAll(places.KeyParts, part => part.Form != KeyForms.String))
            {
                // Such keys are stored in their order, and leave no tie for a further sort key.
                return new([.. keys], isDescending);
            }
            else
            {
                keys.AddRange(
                    places.KeyParts.Select(part => new SortKey(places.KeyPart(part.Position).Term, isDescending))
                );
            }
        }

        return new([.. keys]);
    }

    private static bool IsKey(QuerySyntax node) => node is { Kind: SyntaxKind.Name, Text: KeyName };

    private static bool IsConstant(QuerySyntax node) =>
        node
            is { Kind: SyntaxKind.Text or SyntaxKind.Number }
                or { Kind: SyntaxKind.Name, Text: "null" or "true" or "false" };

    private static QueryTextException Unknown(QuerySyntax node) =>
        new($"Loom cannot compute {node} here", "the page on records lists what a filter can contain");

    /// <summary>Returns the form that a written value has where nothing else gives it one.</summary>
    private static string FormOf(QuerySyntax constant) =>
        constant.Kind switch
        {
            SyntaxKind.Number when KeyPartText.ValueOf(KeyForms.Integer, constant.Text) is not null => KeyForms.Integer,
            SyntaxKind.Number => KeyForms.Decimal,
            SyntaxKind.Name when !constant.IsNull => KeyForms.Bool,
            _ => KeyForms.String,
        };

    private static Scalar ConstantOf(QuerySyntax constant, string form)
    {
        if (constant.IsNull)
        {
            return Scalar.Null;
        }

        // A day stands for its midnight in UTC.
        bool isDay = form == KeyForms.Time && KeyPartText.ValueOf(KeyForms.Date, constant.Text) is not null;
        return KeyPartText.ValueOf(form, isDay ? constant.Text + "T00:00Z" : constant.Text)
            ?? throw new QueryTextException(
                $"{constant} is no {form}",
                $"write it like this: {KeyPartText.Example(form)}"
            );
    }

    /// <summary>Translates a single value.</summary>
    /// <param name="node">The value.</param>
    /// <param name="form">The form that it must have, or null for any.</param>
    private QueryPlace ValueOf(QuerySyntax node, string? form = null)
    {
        QueryPlace value = Read(node, PlaceOf(node), form);
        return form is null || (value.Form == form && !value.IsEnum)
            ? value
            : throw new QueryTextException($"{node} is no {form}", "compare it with a value, as in: Age >= 18");
    }

    private QueryPlace Read(QuerySyntax node, QueryPlace place, string? guess) =>
        places.TryRead(place, guess)
        ?? throw (
            place.IsUntyped
                ? new QueryTextException(
                    $"the type of {node} is not stored",
                    "compare it with a value, which gives it one"
                )
                : new QueryTextException($"{node} is no single value", "name one of its members, or use Any on a list")
        );

    private QueryPlace PlaceOf(QuerySyntax node) =>
        node switch
        {
            _ when IsConstant(node) => QueryPlace.Of(Term.Of(ConstantOf(node, FormOf(node))), FormOf(node)),
            { Kind: SyntaxKind.Name } => PlaceOfName(node.Text),
            { Kind: SyntaxKind.Member, Children: [var owner] } when IsKey(owner) && places.KeyParts.Length > 1 =>
                PartOfKey(node.Text),
            { Kind: SyntaxKind.Member, Children: [var owner] } => MemberOf(node, PlaceOf(owner)),
            { Kind: SyntaxKind.Item, Children: [var list] } => ItemOf(node, PlaceOf(list)),
            { Kind: SyntaxKind.Call, Children: [var owner, .. var arguments] } => ResultOfCall(node, owner, arguments),
            { Kind: SyntaxKind.Operator } => ResultOfOperator(node),
            { Kind: SyntaxKind.Lambda } => throw new QueryTextException(
                "a filter has no parameter",
                "name the members directly, as in: Age >= 18"
            ),
            _ => throw Unknown(node),
        };

    private QueryPlace PlaceOfName(string name) =>
        loops.FindLast(loop => loop.Name == name).Element
        ?? name switch
        {
            RecordName => places.Record,
            KeyName => PartOfKey(places.KeyParts.Length == 1 ? "Item1" : ""),
            _ => MemberOf(new(SyntaxKind.Name, name), places.Record),
        };

    private QueryPlace PartOfKey(string name) =>
        Array.Find(places.KeyParts, part => name == $"Item{part.Position + 1}") is { } found
            ? places.KeyPart(found.Position)
            : throw new QueryTextException(
                "the key of this map is a tuple",
                $"name one of its parts, from key.Item1 to key.Item{places.KeyParts.Length}"
            );

    private QueryPlace MemberOf(QuerySyntax node, QueryPlace owner)
    {
        string name = node.Text;
        string? form = owner.Form ?? owner.FormToRead();
        if (name is "Count" or "Length" && owner.Type?.Element is not null)
        {
            return QueryPlace.Of(new(TermKind.Length, owner.Term), KeyForms.Integer);
        }

        if (form is null)
        {
            return places.Member(owner, name, Depth());
        }

        Term value = Read(node, owner, form).Term;
        if (name == "Length" && form == KeyForms.String)
        {
            return QueryPlace.Of(new(TermKind.Length, value), KeyForms.Integer);
        }

        bool isTime = form is KeyForms.Date or KeyForms.Time or KeyForms.TimeOfDay;
        return name switch
        {
            "Year" or "Month" or "Day" or "Hour" or "Minute" when isTime => PartOfTime(KeyForms.Integer),
            "Date" when form == KeyForms.Time => PartOfTime(KeyForms.Time),
            _ => throw Unknown(node),
        };

        QueryPlace PartOfTime(string result) => QueryPlace.Of(new(TermKind.TimePart, value) { Name = name }, result);
    }

    private QueryPlace ItemOf(QuerySyntax node, QueryPlace list) =>
        list.Type is { Key: not null } ? places.Member(list, node.Text, Depth())
        : IsList(list) && int.TryParse(node.Text, out int position)
            ? places.ElementOf(list, new(TermKind.Item, list.Term) { Position = position })
        : throw Unknown(node);

    private static bool IsList(QueryPlace place) => place.IsUntyped || place.Type is { Element: not null, Key: null };

    private int Depth() =>
        loops.Count < Term.MaxLoops
            ? loops.Count
            : throw new QueryTextException("too many lambdas lie inside each other", "use several queries");

    private QueryPlace ResultOfCall(QuerySyntax call, QuerySyntax owner, QuerySyntax[] arguments)
    {
        QueryPlace place = PlaceOf(owner);

        // Where the type is not stored, Contains is taken for that of a text. Any serves for a list.
        bool isOfList = IsList(place) && !(place.IsUntyped && call.Text == "Contains");
        return (call.Text, arguments) switch
        {
            ("Any", [] or [{ Kind: SyntaxKind.Lambda }]) when isOfList => Condition(Loop(TermKind.Any, Test())),
            ("All", [{ Kind: SyntaxKind.Lambda }]) when isOfList => Condition(
                Logic.Not(Loop(TermKind.Any, Logic.Not(new(TermKind.Coalesce, Test(), Term.False))))
            ),
            ("Count", [] or [{ Kind: SyntaxKind.Lambda }]) when isOfList => QueryPlace.Of(
                Loop(TermKind.Count, Test()),
                KeyForms.Integer
            ),
            ("Contains", [var item]) when isOfList => Condition(Loop(TermKind.Any, Has(item))),
            ("HasFlag", [var flag]) when place.IsEnum => Condition(HasFlag(call, Read(owner, place, null), flag)),
            ("ToLower" or "ToLowerInvariant", []) => OfText(TermKind.Lower),
            ("ToUpper" or "ToUpperInvariant", []) => OfText(TermKind.Upper),
            ("Trim", []) => OfText(TermKind.Trim),
            ("Contains", [var part]) => Finds(TermKind.Contains, part),
            ("StartsWith", [var part]) => Finds(TermKind.StartsWith, part),
            ("EndsWith", [var part]) => Finds(TermKind.EndsWith, part),
            _ => throw Unknown(call),
        };

        Term Loop(TermKind kind, Term test) => new(kind, place.Term, test, Term.True) { Position = Depth() };

        Term Test() => arguments is [var lambda] ? InLoop(place, lambda.Text, lambda.Children[0]) : Term.True;

        // No one can write this name, so it hides no other.
        Term Has(QuerySyntax item) =>
            InLoop(place, "an element", new(SyntaxKind.Operator, "==", new(SyntaxKind.Name, "an element"), item));

        Term Text() =>
            place.IsEnum ? throw Unknown(call)
            : Read(owner, place, KeyForms.String) is { Form: KeyForms.String } text ? text.Term
            : throw Unknown(call);

        QueryPlace OfText(TermKind kind) => QueryPlace.Of(new(kind, Text()), KeyForms.String);

        QueryPlace Finds(TermKind kind, QuerySyntax part) =>
            part.IsNull ? throw Unknown(call) : Condition(new(kind, Text(), ValueOf(part, KeyForms.String).Term));
    }

    private Term InLoop(QueryPlace list, string parameter, QuerySyntax test)
    {
        loops.Add((parameter, places.ElementOf(list, new(TermKind.Element) { Position = Depth() })));
        Term condition = ConditionOf(test);
        loops.RemoveAt(loops.Count - 1);
        return condition;
    }

    private static Term HasFlag(QuerySyntax call, QueryPlace flags, QuerySyntax flag)
    {
        if (flags.Form != KeyForms.Integer || ValuesOf(flags, flag) is not [{ Kind: ScalarKind.Integer } mask, ..])
        {
            throw Unknown(call);
        }

        Term stored = flags.Term.Numbers is { } numbers
            ? new(TermKind.KnownFlags, flags.Term.Operands) { Numbers = numbers }
            : flags.Term;
        return Logic.In(new(TermKind.BitAnd, stored, Term.Of(mask)), mask);
    }

    private static QueryPlace Condition(Term term) => QueryPlace.Of(term, KeyForms.Bool);
}
