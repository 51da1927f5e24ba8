using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Loom.Core.Model;

/// <summary>
/// Tests one term against the application's own code, such as a converter. It throws if they disagree.
/// </summary>
/// <param name="operand">The JSON that the term has read.</param>
/// <param name="result">What the term has made of it.</param>
internal delegate void TermCheck(Scalar operand, Scalar result);

/// <summary>Computes terms on the stored bytes of one record after another. Indexes and queries both use it.</summary>
/// <remarks>
/// Null passes through members and functions, as if each dot were <c>?.</c>, which C# does not allow in an expression.
/// Apply runs this on every replica, so the results and the charges depend on nothing but the record and the term (rule
/// T4). It throws if the JSON has another shape than a term expects (<see cref="IsCausedByInput"/>). One thread may use it.
/// </remarks>
internal sealed partial class Evaluator
{
    /// <summary>The charge for an exception that does not end the work. One takes as long as a hundred terms.</summary>
    public const int ExceptionBytes = 8 << 10;

    /// <summary>The charge for one term, in the bytes of rule S12.</summary>
    private const int TermBytes = 64;

    /// <summary>The charge for each byte of a text that can grow beyond its record. It makes a budget of work bound the memory.</summary>
    private const int CopyBytes = 64;

    /// <summary>A search for a text may compare it at each position. This many compared bytes count as one of work.</summary>
    private const int ComparedPerByte = 128;

    private Scalar id;
    private Scalar record;

    /// <summary>Is told the work of each step in bytes, before that step takes memory. It may throw to end the work.</summary>
    public Action<long>? Charge { get; init; }

    /// <summary>The tests of single terms. They can refuse a record, but never change a result.</summary>
    public IReadOnlyDictionary<Term, TermCheck>? Checks { get; set; }

    /// <summary>The present record.</summary>
    public ReadOnlySpan<byte> Json => record.Bytes;

    /// <summary>The values of <see cref="TermKind.Column"/>.</summary>
    public Scalar[] Columns { get; set; } = [];

    /// <summary>
    /// Whether a result for this record is only a guess, because just the application's classes can tell. That is so if the
    /// record lacks a member whose default is no constant.
    /// </summary>
    public bool NeedsApplication { get; set; }

    /// <summary>The first failure of arithmetic since this was last reset. Only queries look at it, and it changes no result.</summary>
    public ArithmeticFailure Failure { get; set; }

    /// <summary>Whether the default of a missing member was used since this was last set to false.</summary>
    public bool HasUsedDefault { get; set; }

    /// <summary>
    /// Returns whether an exception comes from a malformed record or term, so that every replica gets it. Any other must
    /// not become the outcome of a write, or the replicas could diverge.
    /// </summary>
    public static bool IsCausedByInput(Exception exception) =>
        exception
            is JsonException
                or FormatException
                or OverflowException
                or InvalidOperationException
                or ArgumentException;

    /// <summary>Moves to a record, whose memory must stay as it is until the next call.</summary>
    /// <param name="recordId">The record's key as text.</param>
    /// <param name="json">Its value, without a version mark.</param>
    public void Load(ReadOnlyMemory<byte> recordId, ReadOnlyMemory<byte> json)
    {
        id = Scalar.OfText(recordId);
        record = Scalar.OfJson(json.Span is [(byte)'{', .., (byte)'}'] ? json : json[Ascii.Trim(json.Span)]);
        memberCount = 0;
        listedBytes = 0;
        NeedsApplication = false;
    }

    public bool Holds(Term condition)
    {
        if (condition.Kind is not (TermKind.And or TermKind.Or or TermKind.In))
        {
            return Evaluate(condition).IsTrue;
        }

        Charge?.Invoke(TermBytes);
        return condition.Kind == TermKind.In ? IsListed(condition)
            : condition.Kind == TermKind.And ? !HasOperand(condition.Operands, thatHolds: false)
            : HasOperand(condition.Operands, thatHolds: true);
    }

    /// <summary>Computes a term. The result may be a slice of the record (<see cref="Scalar.Detach"/>).</summary>
    /// <remarks>The usual kinds have methods of their own, because one large method would clear a large frame for each term.</remarks>
    public Scalar Evaluate(Term term) =>
        term.Kind switch
        {
            TermKind.Constant => Leaf(term.Value),
            TermKind.Record => Leaf(record),
            TermKind.And or TermKind.Or or TermKind.In => Scalar.Of(Holds(term)),
            TermKind.Read
                when Checks is null
                    && term.Operands[0] is { Kind: TermKind.Member, Operands: [{ Kind: TermKind.Record }] } =>
                OfProperty(term),
            >= TermKind.Member and < TermKind.In => OfOneOperand(term),
            > TermKind.In and < TermKind.Coalesce => OfTwoOperands(term),
            _ => OfOtherKind(term),
        };

    private Scalar Leaf(in Scalar value)
    {
        Charge?.Invoke(TermBytes);
        return value;
    }

    /// <summary>Reads a property of the record itself in one go, which is what most terms do.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private Scalar OfProperty(Term read)
    {
        Scalar json = record.IsNull ? record : MemberOf(read.Operands[0], record);
        Charge?.Invoke((2 * TermBytes) + (json.Length * (4L + (read.Numbers?.Count ?? 0))));
        return json.IsNull ? json : StoredScalars.Read(read, json);
    }

    private bool IsListed(Term term) => term.Lists(Charged(Evaluate(term.Operands[0])));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private Scalar OfOneOperand(Term term)
    {
        Charge?.Invoke(TermBytes);
        Scalar operand = term.Operands[0].Kind == TermKind.Record ? record : Evaluate(term.Operands[0]);
        if (operand.IsNull)
        {
            return operand;
        }

        Scalar result = term.Kind switch
        {
            TermKind.Member or TermKind.RequiredMember => MemberOf(term, operand),
            TermKind.Read => StoredScalars.Read(term, Charged(operand, 4L + (term.Numbers?.Count ?? 0))),
            _ => Apply(term, operand),
        };
        Checks?.GetValueOrDefault(term)?.Invoke(operand, result);
        return result;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private Scalar OfTwoOperands(Term term)
    {
        Scalar left = Evaluate(term.Operands[0]);
        Scalar right = Evaluate(term.Operands[1]);
        Charge?.Invoke(
            TermBytes + (((long)left.Length + right.Length) * (term.Kind == TermKind.Concat ? CopyBytes : 2))
        );
        return Apply(term, left, right);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private Scalar OfOtherKind(Term term)
    {
        Charge?.Invoke(TermBytes);
        Term[] operands = term.Operands;
        return term.Kind switch
        {
            TermKind.Element => elements[term.Position].Value,
            TermKind.ElementName => elements[term.Position].Name,
            TermKind.Key => KeyOf(term),
            TermKind.Column => Columns.ElementAtOrDefault(term.Position),
            TermKind.Coalesce => Evaluate(operands[0]) is { IsNull: false } first ? first : Evaluate(operands[1]),
            TermKind.If => Evaluate(operands[Holds(operands[0]) ? 1 : 2]),
            < TermKind.Any => Apply(term, Charged(Evaluate(operands[0])), Evaluate(operands[1]), Evaluate(operands[2])),
            _ => Loop(term),
        };
    }

    private Scalar Apply(Term term, in Scalar left, in Scalar right) =>
        term.Kind switch
        {
            TermKind.Equal => Scalar.Of(left.Equals(right) && (left.IsNull || !left.IsUnordered)),
            TermKind.Less => Scalar.Of(!left.IsUnordered && !right.IsUnordered && Compare(left, right) < 0),
            TermKind.LessOrEqual => Scalar.Of(!left.IsUnordered && !right.IsUnordered && Compare(left, right) <= 0),
            TermKind.CompareOrdinal => TextFunctions.CompareOrdinal(left, right),
            TermKind.Concat => Scalar.OfText((byte[])[.. left.Bytes, .. right.Bytes]),
            _ when left.IsNull || right.IsNull => Scalar.Null,
            TermKind.Contains => Scalar.Of(left.Bytes.IndexOf(Sought(right, left).Bytes) >= 0),
            TermKind.StartsWith => Scalar.Of(left.Bytes.StartsWith(right.Bytes)),
            TermKind.EndsWith => Scalar.Of(left.Bytes.EndsWith(right.Bytes)),
            TermKind.IndexOf => TextFunctions.IndexOf(left, Sought(right, left)),
            _ => Compute(term, left, right),
        };

    private Scalar Apply(Term term, in Scalar first, in Scalar second, in Scalar third) =>
        first.IsNull || second.IsNull || third.IsNull ? Scalar.Null
        : term.Kind == TermKind.Substring ? TextFunctions.Substring(first, second, third)
        : term.Kind == TermKind.Replace
            ? TextFunctions.Replace(
                Charged(first, (long)CopyBytes * Math.Max(1, third.Length)),
                Sought(Charged(second), first),
                third
            )
        : OverflowIfNull(TimeFunctions.NewDate(term, first.Integer, second.Integer, third.Integer));

    private Scalar Compute(Term term, in Scalar left, in Scalar right)
    {
        Scalar result = Arithmetic.Apply(term, left, right, Charge);
        if (Failure == ArithmeticFailure.None)
        {
            Failure = Arithmetic.FailureOf(term, left, right, result);
        }

        return result;
    }

    private Scalar OverflowIfNull(in Scalar result)
    {
        if (result.IsNull && Failure == ArithmeticFailure.None)
        {
            Failure = ArithmeticFailure.Overflow;
        }

        return result;
    }

    private bool HasOperand(Term[] conditions, bool thatHolds)
    {
        foreach (Term condition in conditions)
        {
            if (Holds(condition) == thatHolds)
            {
                return true;
            }
        }

        return false;
    }

    private Scalar KeyOf(Term term) => StoredScalars.ReadKey(term, Charged(id));

    /// <summary>Charges for the work on a value that grows with its length, and returns that value.</summary>
    private Scalar Charged(in Scalar value, long bytesOfEach = 2)
    {
        if (value.Length > 0)
        {
            Charge?.Invoke(value.Length * bytesOfEach);
        }

        return value;
    }

    private int Compare(in Scalar left, in Scalar right) =>
        left.Kind == ScalarKind.Text ? Scalar.Compare(AsText(left), AsText(right)) : Scalar.Compare(left, right);

    /// <summary>Charges for the worst case of searching a text for a part, and returns that part.</summary>
    private Scalar Sought(in Scalar part, in Scalar text)
    {
        Charge?.Invoke((long)Math.Max(0, text.Length - part.Length) * part.Length / ComparedPerByte);
        return part;
    }

    /// <summary>Computes a function of one operand, which is not null.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private Scalar Apply(Term term, in Scalar operand) =>
        term.Kind switch
        {
            TermKind.Item => ItemOf(operand, term.Position),
            TermKind.EnumName => EnumNameOf(AsText(operand)),
            TermKind.KnownFlags => StoredEnums.KnownFlagsOf(Charged(operand, 4L + term.Numbers!.Count), term.Numbers),
            TermKind.Length when operand.Kind == ScalarKind.Text => Scalar.Of(
                Encoding.UTF8.GetCharCount(Charged(operand).Bytes)
            ),
            TermKind.Length => CountOf(operand),
            TermKind.Lower => TextFunctions.ToLower(AsText(operand)),
            TermKind.Upper => TextFunctions.ToUpper(AsText(operand)),
            TermKind.Trim => TextFunctions.Trim(Charged(operand)),
            TermKind.TimePart => TimeFunctions.PartOf(term.Name!, operand),
            TermKind.Convert => OverflowIfNull(Arithmetic.Convert(term, operand, Charge)),
            _ => Scalar.Of(!operand.IsTrue),
        };

    /// <summary>Charges for a change of case or for an order, which look each letter outside of ASCII up in a table.</summary>
    private Scalar AsText(in Scalar value) => Charged(value, Ascii.IsValid(value.Bytes) ? 2 : TermBytes);

    private Scalar EnumNameOf(in Scalar json)
    {
        Scalar name = StoredEnums.NameOf(json);
        NeedsApplication |= name.IsNull;
        return name;
    }
}
