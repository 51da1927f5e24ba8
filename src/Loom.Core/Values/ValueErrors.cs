namespace Loom.Core.Values;

/// <summary>
/// Creates the errors for values that would not come back as they were put. A message never shows a value, because that
/// may be a secret. Tests check that each piece of advice works.
/// </summary>
internal static class ValueErrors
{
    public static NotSupportedException Refuse(string loss, string fix, Exception? cause = null) =>
        new($"{loss.TrimEnd('.')}. Nothing was applied. {fix}", cause);

    /// <summary>Throws one error with all objections to a class, so that one edit can fix them all.</summary>
    /// <param name="subject">What cannot store it, such as "The map 'orders'".</param>
    /// <param name="type">The class.</param>
    /// <param name="objections">A sentence with its advice for each member that must change.</param>
    public static void ThrowIfAny(string subject, Type type, string[] objections)
    {
        const int MaxListed = 20;
        if (objections.Length > 0)
        {
            string more = objections.Length > MaxListed ? $"\nThere are {objections.Length - MaxListed} more." : "";
            throw new NotSupportedException(
                $"{subject} cannot store {TypeFacts.NameOf(type)} faithfully. Nothing was applied.\n{string.Join('\n', objections.Take(MaxListed))}{more}"
            );
        }
    }

    public static NotSupportedException Refuse(Loss loss, ValueFormat format)
    {
        string place = TypeFacts.NameOf(format.Declared) + loss.Path;
        if (loss.Kind == LossKind.NoMetadata)
        {
            return Refuse(
                $"Loom cannot test whether {place} would come back, because this native program has no metadata of fields",
                "Add <IlcTrimMetadata>false</IlcTrimMetadata> to the properties of its project, and publish it again."
            );
        }

        string fix = FixOf(loss, format);
        if (loss.Member?.Contains('<', StringComparison.Ordinal) == true)
        {
            // Only the compiler gives a field such a name, and no attribute can reach it.
            fix +=
                " C# keeps this parameter of a primary constructor in a field. If it is a service, pass it to the methods that need it instead.";
        }
        else if (
            loss.Member is { } member
            && loss.Kind is not (LossKind.BrokenText or LossKind.Hidden or LossKind.LocalTime)
        )
        {
            fix +=
                $" Only if {member} need not be stored, like a cache or pending events, mark it with {format.IgnoreAttribute}.";
        }

        return Refuse($"{place} would not come back as it was put: {ReasonOf(loss)}", fix, loss.Cause);
    }

    private static string ReasonOf(Loss loss)
    {
        string actual = TypeFacts.NameOf(loss.Actual);
        return loss.Kind switch
        {
            LossKind.OtherType => $"it is declared as {TypeFacts.NameOf(loss.Declared)} and holds a {actual}",
            LossKind.StaticInstance =>
                $"it is a static instance of {actual}, and the copy that a read makes is not equal to it",
            LossKind.Collection => $"a {actual} is not read back with the same elements in the same order",
            LossKind.Comparer => $"the comparer of its {actual} would be lost",
            LossKind.BesideElements => "only the elements of a collection are stored",
            LossKind.Key => "JSON cannot use its keys as names",
            LossKind.Hidden => "it has a value, and its [JsonIgnore] keeps that out of the store too",
            LossKind.LocalTime => "it is a local DateTime, whose day and hour differ between servers and queries",
            LossKind.BrokenText => "its text has half of a surrogate pair, as after a cut through an emoji",
            LossKind.Cycle => "it refers to an object that holds it",
            _ when loss.Cause is { } cause => cause.GetBaseException().Message,
            LossKind.NoFormat => $"the serializer does not keep the state of a {actual}",
            _ => "it is read back with another value",
        };
    }

    private static string FixOf(Loss loss, ValueFormat format) =>
        loss.Kind switch
        {
            LossKind.OtherType when loss.Declared == typeof(object) =>
                "Loom stores no names of types, so declare it with its real type. For any JSON, use JsonElement or JsonNode.",

            // The application cannot name a class that another library hides.
            LossKind.OtherType
                when !loss.Actual.IsVisible
                    && loss.Actual.Assembly != format.Declared.Assembly
                    && loss.Actual.Assembly == loss.Declared.Assembly => format.FixOfType,
            LossKind.OtherType when TypeFacts.IsOfRuntime(TypeFacts.OptionalOf(loss.Declared) ?? loss.Declared) =>
                "Declare it with its real type.",
            LossKind.OtherType => format.FixOfDerived(TypeFacts.NameOf(loss.Declared), TypeFacts.NameOf(loss.Actual)),
            LossKind.StaticInstance =>
                $"Declare {TypeFacts.NameOf(loss.Actual)} as a record or an enum, so that it is compared by value.",
            LossKind.Collection => "Keep the elements in a List, an array, a HashSet or a Dictionary.",
            LossKind.Comparer =>
                "Declare it as a class that sets the comparer, such as: class Tags() : HashSet<string>(StringComparer.OrdinalIgnoreCase).",
            LossKind.BesideElements => "Keep the collection in a property of a class that is no collection itself.",
            LossKind.Key => "Use strings, numbers or GUIDs as keys, or keep the entries in a List.",
            LossKind.Hidden =>
                $"To store it, remove the attribute, and give your web API a type of its own. If it need not be stored, add [NotMapped] from System.ComponentModel.DataAnnotations.Schema to {loss.Member}.",
            LossKind.LocalTime =>
                "Use DateTime.UtcNow, or call ToUniversalTime(), also on a local time that a stored record has. To keep the offset, use a DateTimeOffset.",
            LossKind.BrokenText => "Cut text only between whole characters, or store it as bytes.",
            LossKind.Cycle => "Keep the id of that object in its place.",
            LossKind.NoFormat => format.FixOfType,
            LossKind.Throws =>
                "The inner exception shows where. Change the getter, constructor or converter that throws there.",
            _ => format.FixOfMember,
        };
}
