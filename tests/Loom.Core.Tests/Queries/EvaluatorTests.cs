using System.Text;
using System.Text.Json;
using Loom.Core.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: the parts below a query agree with .NET, and depend on no order and no form of the JSON.</summary>
internal sealed class EvaluatorTests
{
    private const string Json =
        """ { "a" : [1, {"b":"]}\""}, [] ], "\u00e9":null,"c":"x\\", "d":-1.5e3 , "c":true,"e":{}} """;

    [Test]
    public void Members_are_found_where_System_Text_Json_finds_them()
    {
        Evaluator evaluator = new();
        evaluator.Load(default, Encoding.UTF8.GetBytes(Json));

        foreach (string name in JsonElement.Parse(Json).EnumerateObject().Select(member => member.Name))
        {
            Scalar found = evaluator.Evaluate(
                new(TermKind.Member, new Term(TermKind.Record)) { Name = name, Value = Scalar.Of("missing") }
            );
            Assert.That(found.ToString(), Is.EqualTo(JsonElement.Parse(Json).GetProperty(name).GetRawText()));
        }
    }

    [TestCase("""{"a":1,"b":{"a":2},"c":"a"}""", "1")]
    [TestCase("""{"a":1,"b":0,"a":2}""", "2")]
    [TestCase("""{"a":1,"b":0,"\u0061":2}""", "2")]
    public void Of_two_members_with_one_name_the_last_counts_whichever_is_read_first(string json, string expected)
    {
        Evaluator evaluator = new();
        foreach (string first in new[] { "a", "b" })
        {
            evaluator.Load(default, Encoding.UTF8.GetBytes(json));
            evaluator.Evaluate(Member(first));
            Assert.That(evaluator.Evaluate(Member("a")).ToString(), Is.EqualTo(expected));
        }

        static Term Member(string name) => new(TermKind.Member, new Term(TermKind.Record)) { Name = name };
    }

    [Test]
    public void A_decimal_keeps_its_digits(
        [Values("0", "19.90", "0.001", "-2.50", "123456789012345678", "1234567890123456789.5", "1e3")] string json
    )
    {
        Scalar read = StoredScalars.Read(
            new(TermKind.Read) { Form = KeyForms.Decimal },
            Scalar.OfJson(Encoding.UTF8.GetBytes(json))
        );

        Assert.That(decimal.GetBits(read.Decimal), Is.EqualTo(decimal.GetBits(JsonElement.Parse(json).GetDecimal())));
    }

    [Test]
    public void Damaged_JSON_raises_only_errors_of_the_input()
    {
        Random random = new(1);
        Term list = new(TermKind.Member, new Term(TermKind.Record)) { Name = "a" };
        Term term = new(TermKind.Max, list, Term.True, new(TermKind.Length, new Term(TermKind.Element)));
        Evaluator evaluator = new();
        int refused = 0;
        for (int i = 0; i < 3000; i++)
        {
            byte[] bytes = Encoding.UTF8.GetBytes(Json.Replace("1, ", "", StringComparison.Ordinal));
            bytes[random.Next(bytes.Length)] = "\"\\{}[],: n"u8[random.Next(10)];
            evaluator.Load(default, (byte[])[.. bytes[..random.Next(bytes.Length / 2, bytes.Length)], (byte)'}']);
            try
            {
                evaluator.Evaluate(term);
            }
            catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
            {
                refused++;
            }
        }

        Assert.That(refused, Is.InRange(1, 2999));
    }

    [Test]
    public void A_sum_is_the_same_in_every_order_and_with_every_split()
    {
        Random random = new(2);
        Check(
            [.. new[] { 0.1, 0.2, 0.3, 1e16, -1e16, 1e-9, 1, Math.Pow(2, -53) }.Select(Scalar.Of)],
            Scalar.Of(1.6000000010000002)
        );
        Check(
            [.. new[] { 1m / 3, 2m / 3, 1000m / 7, -1000m / 7, decimal.MaxValue, -decimal.MaxValue }.Select(Scalar.Of)],
            Scalar.Of(1m)
        );

        void Check(Scalar[] numbers, Scalar total)
        {
            for (int i = 0; i < 200; i++)
            {
                random.Shuffle(numbers);
                Accumulator[] parts = [new(TermKind.Sum, total.Kind), new(TermKind.Sum, total.Kind)];
                Array.ForEach(numbers, number => parts[random.Next(2)].Add(number));
                parts[0].Merge(parts[1].State);
                Assert.That(parts[0].Result, Is.EqualTo(total), string.Join(' ', numbers));
            }
        }
    }

    /// <summary>A search that ignores case relies on this when it uses an index on the plain text.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void A_letter_whose_other_case_is_ASCII_sorts_as_that()
    {
        foreach (string letter in Enumerable.Range(1, 0xD7FF).Select(char.ConvertFromUtf32))
        {
            foreach (
                string other in new[] { FixedUnicode.ToUpper(letter), FixedUnicode.ToLower(letter) }.Where(one =>
                    Ascii.IsValid(one)
                )
            )
            {
                Assert.That(
                    TextOrder.EncodePrefix(Encoding.UTF8.GetBytes(letter)),
                    Is.EqualTo(TextOrder.EncodePrefix(Encoding.UTF8.GetBytes(other)))
                );
            }
        }
    }

    [Test]
    public void Text_compares_as_its_bytes_in_an_index_do()
    {
        Random random = new(3);
        string[] letters =
        [
            "a",
            "A",
            "á",
            "b",
            "ß",
            "s",
            "\u0301",
            "\0",
            "\u0001",
            "\u0002",
            "\u0003",
            "\u0004",
            "[",
            "я",
        ];
        for (int i = 0; i < 5000; i++)
        {
            byte[] left = Draw();
            byte[] right = Draw();
            int expected = Math.Sign(TextOrder.Encode(left).AsSpan().SequenceCompareTo(TextOrder.Encode(right)));
            Assert.That(Math.Sign(TextOrder.Compare(left, right)), Is.EqualTo(expected));
            Assert.That(expected == 0, Is.EqualTo(left.SequenceEqual(right)));
            Assert.That(TextOrder.Encode([.. left, .. right]).AsSpan().StartsWith(TextOrder.EncodePrefix(left)));
        }

        byte[] Draw() => Encoding.UTF8.GetBytes(string.Concat(random.GetItems(letters, random.Next(3))));
    }
}
