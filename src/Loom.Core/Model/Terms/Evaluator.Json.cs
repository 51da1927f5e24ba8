namespace Loom.Core.Model;

// The members of objects, and the loops over lists.
internal sealed partial class Evaluator
{
    /// <summary>The charge for passing one member or element.</summary>
    private const int StepBytes = 8;

    // The present element of each loop, by its depth.
    private readonly (Scalar Name, Scalar Value)[] elements = new (Scalar, Scalar)[Term.MaxLoops];

    // The members of the record itself are found in one pass, however many terms read them, and only as far as needed.
    private JsonItem[] members = new JsonItem[16];
    private int memberCount;
    private int listedBytes;

    /// <summary>Calls an action for each element of a list, which terms then read as the element at depth 0.</summary>
    public void ForEach(Term list, Action action)
    {
        Scalar json = Charged(Evaluate(list));
        if (json.IsNull)
        {
            return;
        }

        for (JsonItems items = new(json); items.MoveNext(); )
        {
            elements[0] = (items.Current.NameIn(json), items.Current.ValueIn(json));
            action();
        }

        elements[0] = default;
    }

    private static JsonItems MembersOf(in Scalar owner, int position = 0) =>
        new JsonItems(owner, position) is { IsObject: true } items
            ? items
            : throw new FormatException("The JSON value is no object.");

    /// <summary>Returns a member or its default. Of two members with one name the last counts, as in a read.</summary>
    private Scalar MemberOf(Term term, in Scalar owner)
    {
        JsonItem? found = term.Operands[0].Kind == TermKind.Record ? FindInRecord(term) : Find(term, Charged(owner));
        if (found is { } member)
        {
            return member.ValueIn(owner);
        }

        NeedsApplication |= term.Kind == TermKind.RequiredMember;
        HasUsedDefault |= !term.Value.IsNull;
        return term.Value;
    }

    private static JsonItem? Find(Term term, in Scalar owner)
    {
        JsonItem? found = null;
        for (JsonItems items = MembersOf(owner); items.MoveNext(); )
        {
            found = items.Current.IsNamedBy(term, owner) ? items.Current : found;
        }

        return found;
    }

    private JsonItem? FindInRecord(Term term)
    {
        int found = memberCount - 1;
        while (found >= 0 && !members[found].IsNamedBy(term, record))
        {
            found--;
        }

        if (found < 0 || MayRepeat(term))
        {
            found = ListMembers(term, found);
        }

        Charge?.Invoke((long)memberCount * (StepBytes + term.Utf8Name!.Length));
        return found < 0 ? null : members[found];
    }

    /// <summary>Lists further members of the record, until the last one with a term's name is known.</summary>
    /// <returns>The number of that member, or <paramref name="found"/> if there is no further one.</returns>
    private int ListMembers(Term term, int found)
    {
        JsonItems items = MembersOf(record, listedBytes);
        while (items.MoveNext())
        {
            if (memberCount == members.Length)
            {
                Array.Resize(ref members, 2 * memberCount);
            }

            members[memberCount++] = items.Current;
            listedBytes = items.Position;
            if (items.Current.IsNamedBy(term, record))
            {
                found = memberCount - 1;
                if (!MayRepeat(term))
                {
                    break;
                }
            }
        }

        return found;
    }

    /// <summary>
    /// Returns whether the rest of the record may have a term's name again, plainly or with an escape. No serializer repeats a
    /// name, and to search for it is much faster than to walk the rest.
    /// </summary>
    private bool MayRepeat(Term term)
    {
        ReadOnlySpan<byte> rest = record.Bytes[listedBytes..];
        Charge?.Invoke(rest.Length / StepBytes);
        return !term.HasPlainName
            || term.IgnoresCase
            || rest.IndexOf(term.Utf8Name) >= 0
            || (rest.Contains((byte)'\\') && rest.IndexOf("\\u00"u8) >= 0);
    }

    private Scalar ItemOf(in Scalar list, int position)
    {
        for (JsonItems items = new(Charged(list)); items.MoveNext(); position--)
        {
            if (position == 0)
            {
                return items.Current.ValueIn(list);
            }
        }

        return Scalar.Null;
    }

    private Scalar CountOf(in Scalar list)
    {
        long count = 0;
        for (JsonItems items = new(Charged(list)); items.MoveNext(); )
        {
            count++;
        }

        return Scalar.Of(count);
    }

    /// <summary>Computes a loop over a list, such as <see cref="TermKind.Any"/>.</summary>
    private Scalar Loop(Term term)
    {
        Scalar list = Charged(Evaluate(term.Operands[0]));
        Accumulator result = new(term.Kind, term.FormKind);
        if (list.IsNull)
        {
            return result.Result;
        }

        // A term that an inner lambda has taken from an outer one may run a loop of the same depth.
        (Scalar, Scalar) outer = elements[term.Position];
        try
        {
            for (JsonItems items = new(list); !result.IsDecided && items.MoveNext(); )
            {
                elements[term.Position] = (items.Current.NameIn(list), items.Current.ValueIn(list));
                if (Holds(term.Operands[1]))
                {
                    Scalar value = Charged(Evaluate(term.Operands[2]));
                    if (term.Kind is TermKind.Min or TermKind.Max)
                    {
                        // Each element is compared with the best so far, which may be much longer.
                        _ = AsText(value);
                        _ = AsText(result.Result);
                    }

                    result.Add(value);
                }
            }

            return result.Result;
        }
        finally
        {
            elements[term.Position] = outer;
        }
    }
}
