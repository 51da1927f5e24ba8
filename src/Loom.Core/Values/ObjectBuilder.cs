using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Loom.Core.Values;

/// <summary>
/// Finishes an object from the members that were read for it. Usually it only sets the fields. If the JSON lacks a
/// field, because the record is older than the field or the field is never stored, it first gives that field its
/// default.
/// </summary>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class ObjectBuilder(Type type, Constructors constructors, IReadOnlyList<StoredMember> members)
{
    /// <summary>
    /// The advice in the error message for a class whose default field values Loom cannot find out when it deserializes
    /// one.
    /// </summary>
    public const string Fix = "Give the class a parameterless constructor that sets its defaults. It may be private.";

    /// <summary>
    /// The maximum number of plans that are kept for a type. JSON that leaves out its nulls can have very many lists of
    /// members. A further plan then replaces the oldest one.
    /// </summary>
    public const int MaxPlans = 32;

    // Plans are immutable, so threads share them without a lock. A race only makes a plan twice.
    private readonly DefaultsPlan?[] plans = new DefaultsPlan?[MaxPlans];
    private uint plansKept;

    private readonly StateField[] fields = StateField.Of(type);
    private readonly bool hasSetters = members.Any(member => member is { State: null, Set: not null });

    /// <summary>
    /// Whether deserializing the type needs this builder, to run a constructor or a setter, or to give missing fields
    /// their defaults. If not, the serializer sets each field as it reads it.
    /// </summary>
    public bool IsNeeded =>
        constructors.Marked is not null
        || hasSetters
        || (
            constructors.HasParameterless
                ? Array.Exists(fields, one => constructors.ParameterOf(one) is { HasDefaultValue: true })
                : members.Count(member => member is { State: not null, IsRequired: true }) < fields.Length
        );

    /// <summary>Sets the fields of an object whose JSON has just been read.</summary>
    /// <exception cref="JsonException">A field is missing, and only the body of a constructor knows its
    /// default.</exception>
    public void Finish(object target)
    {
        ReadOnlySpan<(object Member, object? Value)> read = ReadMembers.Of(target);
        if (constructors.Marked is null && HasAllFields(read))
        {
            foreach ((object member, object? value) in read)
            {
                if (member is StoredMember { State: not null, Set: { } set })
                {
                    set(target, value);
                }
            }

            ReadMembers.End(target);
            return;
        }

        // The values are copied, because the application's code may deserialize other objects on this thread.
        object?[] values = new object?[read.Length];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = read[i].Value;
        }

        DefaultsPlan? plan = PlanFor(read);
        ReadMembers.End(target);
        plan?.Run(target, values);
    }

    private bool HasAllFields(ReadOnlySpan<(object Member, object? Value)> read)
    {
        if (read.Length < fields.Length)
        {
            return false;
        }

        // Members come in about the order of their fields, so each search begins where the last one ended.
        int next = 0;
        foreach (StateField field in fields)
        {
            int tries = 0;
            while (tries < read.Length && (read[(next + tries) % read.Length].Member as StoredMember)?.State != field)
            {
                tries++;
            }

            if (tries == read.Length)
            {
                return false;
            }

            next += tries + 1;
        }

        return true;
    }

    /// <summary>
    /// Returns the plan for an object with these members. It returns null if a required member is missing, because the
    /// serializer throws next, and names that member.
    /// </summary>
    private DefaultsPlan? PlanFor(ReadOnlySpan<(object Member, object? Value)> read)
    {
        foreach (DefaultsPlan? kept in plans)
        {
            if (kept is not null && kept.Fits(read))
            {
                return kept;
            }
        }

        return MakePlan(Array.ConvertAll(read.ToArray(), one => one.Member as StoredMember));
    }

    private DefaultsPlan? MakePlan(StoredMember?[] read)
    {
        if (members.Any(member => member.IsRequired && Array.IndexOf(read, member) < 0))
        {
            return null;
        }

        DefaultsPlan plan = new(type, constructors, members, read);

        // JSON may repeat a member any number of times, and a kept plan must be small.
        if (read.Length <= members.Count)
        {
            uint number = Interlocked.Increment(ref plansKept) - 1;
            Volatile.Write(ref plans[number % MaxPlans], plan);
        }

        return plan;
    }
}
