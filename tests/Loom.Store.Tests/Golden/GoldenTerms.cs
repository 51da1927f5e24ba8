using System.Text;
using Loom.Core.Model;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// The scripts of the golden logs for the evaluator. Each defines the terms for one type as indexes of one map, and puts a
/// record <c>{"a":…,"b":…}</c> for each pair of values, first chosen and then drawn ones. So one line pins all those terms on one pair.
/// </summary>
/// <remarks>A value of the wrong type would hide all results of its line. <see cref="GoldenIndexes.Selectors"/> has those.</remarks>
internal static class GoldenTerms
{
    private static readonly Term Record = new(TermKind.Record);
    private static readonly Term A = new(TermKind.Member, Record) { Name = "a" };
    private static readonly Term B = new(TermKind.Member, Record) { Name = "b" };

    // Only the drawn records have these members.
    private static readonly Term Number = Read(A with { Name = "n" }, KeyForms.Integer);
    private static readonly Term Factor = Read(A with { Name = "f" }, KeyForms.Double);
    private static readonly Term Span = Read(A with { Name = "d" }, KeyForms.Duration);

    private static readonly TermKind[] Orders =
    [
        TermKind.Equal,
        TermKind.Less,
        TermKind.LessOrEqual,
        TermKind.Coalesce,
    ];

    private static readonly TermKind[] Operators =
    [
        TermKind.Add,
        TermKind.Subtract,
        TermKind.Multiply,
        TermKind.Divide,
        TermKind.Remainder,
    ];

    public static IEnumerable<(string Name, Action<GoldenLog> Script)> Scripts =>
        [
            ("terms-numbers", Numbers),
            ("terms-texts", Texts),
            ("terms-times", Times),
            ("terms-lists", Lists),
            ("terms-json", Json),
            ("terms-keys", Keys),
        ];

    private static void Numbers(GoldenLog log)
    {
        Term[] widths =
        [
            .. from bits in (int[])[8, 32, 64]
            from isUnsigned in (bool[])[false, true]
            select new Term(TermKind.Convert)
            {
                Form = KeyForms.Integer,
                Bits = bits,
                IsUnsigned = isUnsigned,
            },
        ];
        Term[] casts =
        [
            .. widths,
            new(TermKind.Convert) { Form = KeyForms.Decimal },
            new(TermKind.Convert) { Form = KeyForms.Double },
            new(TermKind.Convert) { Form = KeyForms.Float },
        ];
        IEnumerable<Term> ofIntegers =
            from width in widths
            from kind in Operators.Append(TermKind.BitAnd).Append(TermKind.BitOr)
            select width with
            {
                Kind = kind,
                Operands = [Read(A, KeyForms.Integer), Read(B, KeyForms.Integer)],
            };
        Family(
            KeyForms.Integer,
            ofIntegers,
            "null 0 -1 7 300 \"12\" 2147483648 -9223372036854775808 9223372036854775807 18446744073709551615"
        );
        Family(
            KeyForms.Decimal,
            Binary(Operators, KeyForms.Decimal),
            "null 0 -2.5 2.50 255.9 \"1.5\" 1e3 123456789012345678 1234567890.123456789 7e28"
        );
        Family(
            KeyForms.Double,
            Binary(Operators, KeyForms.Double),
            "null 0 -0.0 0.1 -3e9 1.23456789012e18 1e300 \"NaN\" \"-Infinity\""
        );
        Family(KeyForms.Float, Binary(Operators, KeyForms.Float), "0.1 \"0.1\" 16777217");
        Pairs(
            log,
            KeyForms.Bool,
            [
                .. Binary([.. Orders, TermKind.And, TermKind.Or], KeyForms.Bool),
                new(TermKind.Not, Read(A, KeyForms.Bool)),
            ],
            "null",
            "true",
            "false",
            "\"true\""
        );

        void Family(string form, IEnumerable<Term> own, string values)
        {
            Term value = Read(A, form);
            IEnumerable<Term> cast = casts
                .Where(one => form != KeyForms.Decimal || one.Form != form)
                .Select(one => one with { Operands = [value] });
            Pairs(log, form, [value, .. Binary(Orders, form), .. own, .. cast, .. Listed(value)], values.Split(' '));
        }
    }

    private static void Texts(GoldenLog log)
    {
        Term a = Read(A);
        Term b = Read(B);
        Term length = new(TermKind.Length, b);
        TermKind[] ofOne = [TermKind.Lower, TermKind.Upper, TermKind.Trim, TermKind.Length];
        TermKind[] ofTwo =
        [
            .. Orders,
            .. Enum.GetValues<TermKind>().Where(kind => kind is >= TermKind.CompareOrdinal and <= TermKind.Concat),
        ];
        Term[] terms =
        [
            a,
            .. ofOne.Select(kind => new Term(kind, a)),
            .. Binary(ofTwo, KeyForms.String),
            .. Listed(a),
            new(TermKind.Substring, a, length, Constant(2)),
            new(TermKind.Substring, a, Constant(-1), length),
            new(TermKind.Substring, a, Constant(1), Number),
            new(TermKind.Substring, a, Number, Constant(1)),
            new(TermKind.Replace, a, b, Term.Of(Scalar.Of("<>"))),
            new(TermKind.Replace, a, Term.Of(Scalar.Of("a")), b),
        ];
        string[] texts =
        [
            "",
            "a",
            "A",
            "@",
            "[",
            "Zab",
            " ab",
            "ab ",
            "äb",
            "a\\u0308b",
            "\\u00a0ß\\u007f",
            "\\u0000\\u0003\\u0004",
            "\\u007f",
            new('a', 300),
        ];
        Pairs(log, KeyForms.String, terms, ["null", .. texts.Select(text => $"\"{text}\"")]);

        // Each letter of the tables of case and of accents, and each kind of white space.
        Define(log, "letters", [a, .. ofOne.Select(kind => new Term(kind, a))]);
        IEnumerable<int> starts =
        [
            .. Blocks(0x80, 0x600),
            .. Blocks(0x1000, 0x1400),
            .. Blocks(0x1C00, 0x3100),
            .. Blocks(0xA600, 0xAC00),
            0xFF00,
            .. Blocks(0x10400, 0x10600),
            .. Blocks(0x10C00, 0x10E00),
            0x11800,
            0x16E00,
            0x1E900,
        ];
        foreach (int start in starts)
        {
            string letters = string.Concat(Enumerable.Range(start, 0x100).Select(char.ConvertFromUtf32));
            log.Add(Put("letters/r/1", $"{{\"a\":\"{letters}\"}}"));
        }

        foreach (char space in Enumerable.Range(0, 0x3001).Select(code => (char)code).Where(char.IsWhiteSpace))
        {
            log.Add(Put("letters/r/1", $"{{\"a\":\"\\u{(int)space:x4}x\\u{space + 1:x4}\"}}"));
        }

        static IEnumerable<int> Blocks(int from, int to) =>
            Enumerable.Range(0, (to - from + 0xFF) >> 8).Select(i => from + (i << 8));
    }

    private static void Times(GoldenLog log)
    {
        Term time = Read(A, KeyForms.Time);
        Term date = Read(A, KeyForms.Date);
        Term span = Read(A, KeyForms.Duration);
        Term day = Term.Of(Scalar.Of(TimeSpan.FromHours(25)));
        string[] ofClock =
            "Year Month Day Hour Minute Second DayOfWeek DayOfYear DayNumber Ticks Date DateTime TimeOfDay DateOnly UtcDateTime Other".Split(
                ' '
            );
        string[] ofSpan =
            "Days Hours Minutes Ticks TotalDays TotalHours TotalMinutes TotalSeconds TotalMilliseconds Other".Split(
                ' '
            );
        Term[] moved =
        [
            new(TermKind.Add, time, day),
            new(TermKind.Subtract, time, day),
            new(TermKind.AddMonths, time, Constant(1)),
            new(TermKind.AddMonths, time, Number),
            new(TermKind.Add, time, Span),
            new(TermKind.Subtract, time, Span),
        ];
        Quoted(
            KeyForms.Time,
            [
                .. Parts(time, ofClock),
                .. Binary([TermKind.Subtract], KeyForms.Time),
                .. moved,
                .. moved.SelectMany(one => Parts(one, "Hour")),
            ],
            "2027-01-31T23:04:05.6Z 2027-02-01T01:04:05.6+02:00 2027-01-31T23:04:05.6-05:30 2027-01-31T23:04:05.6 2027-01-31T23:04:05\\u002B01:00 2027-01-31T23:04:0\\u0035 2027-01-31 9999-12-31T23:00:00Z 0001-01-01T00:00:00Z"
        );
        Quoted(
            KeyForms.Date,
            [
                .. Parts(date, ofClock),
                new(TermKind.Add, date, day),
                new(TermKind.Add, date, Span),
                new(TermKind.AddMonths, date, Number),
                new(TermKind.AddMonths, date, Constant(13)),
            ],
            "2027-01-31 2028-02-29 9999-12-31"
        );
        Quoted(KeyForms.TimeOfDay, Parts(Read(A, KeyForms.TimeOfDay), ofClock), "01:02:03.5 23:59:59");
        IEnumerable<Term> scaled = new[] { 1.5, double.NaN }.Select(factor => new Term(
            TermKind.Multiply,
            span,
            Term.Of(Scalar.Of(factor))
        ));
        Quoted(
            KeyForms.Duration,
            [
                .. Parts(span, ofSpan),
                .. Binary([TermKind.Add, TermKind.Subtract], KeyForms.Duration),
                .. scaled,
                new(TermKind.Multiply, span, Factor),
            ],
            "1.02:03:04.5 -00:00:01 10675199.02:48:05.4775807"
        );
        Quoted(
            KeyForms.Guid,
            [],
            "0f8fad5b-d9cb-469f-a165-70867728950e F08FAD5B-D9CB-469F-A165-70867728950E 0f8fad5bd9cb469fa16570867728950f"
        );

        Term first = Read(A, KeyForms.Integer);
        Term second = Read(B, KeyForms.Integer);
        Term[] dates =
        [
            new(TermKind.NewDate, first, second, Constant(28)) { Form = KeyForms.Date },
            new(TermKind.NewDate, Constant(2028), first, second) { Form = KeyForms.Time },
        ];
        Pairs(log, "new-date", dates, "null 0 1 2 12 13 29 30 9999 10000".Split(' '));

        void Quoted(string form, IEnumerable<Term> own, string values) =>
            Pairs(
                log,
                form,
                [Read(A, form), .. Binary(Orders, form), .. own, .. Listed(Read(A, form))],
                ["null", .. values.Split(' ').Select(value => $"\"{value}\"")]
            );

        static IEnumerable<Term> Parts(Term value, params string[] names) =>
            names.Select(name => new Term(TermKind.TimePart, value) { Name = name });
    }

    private static void Lists(GoldenLog log)
    {
        Family(
            KeyForms.Integer,
            "[3,null,-5,9,3]",
            "[9223372036854775807,9223372036854775807]",
            "[-9223372036854775808,-1]",
            "{\"x\":1,\"y\":2}"
        );
        Family(
            KeyForms.Decimal,
            "[1.0,1.00,0.5]",
            "[1.5,7e28,-7e28,0.25]",
            "[1e27,0.0000000006,-1e27,0.7,0.8]",
            "[3.9e28,3.9e28,-3.9e28,0.6]",
            "[4e28,-1.5]",
            "[7e28,7e28]"
        );
        Family(
            KeyForms.Double,
            "[0.1,0,0.2,0.3]",
            "[1e100,1,-1e100]",
            "[1e308,1e308]",
            "[1,\"NaN\",2]",
            "[\"Infinity\",1]",
            "[1e-16,1,1e16]",
            "[-1e-16,1,1e16]",
            "[1e-16,0.5,1e16]",
            "[0]"
        );
        Family(KeyForms.String, "[\"b\",\"Ä\",null,\"a\",\"B\"]");

        // An inner loop of the same depth must give the outer element back.
        Term element = new(TermKind.Element);
        Term inner = new(TermKind.Count, element, Term.True, Term.True);
        Define(
            log,
            "nested",
            [new(TermKind.Sum, A, new(TermKind.Less, Constant(0), inner), new(TermKind.Length, element))]
        );
        log.Add(Put("nested/r/1", """{"a":[[1,2],[],[3]]}"""));

        void Family(string form, params string[] lists)
        {
            Term value = Read(new(TermKind.Element) { Position = 1 }, form);
            Term isNoNull = new(TermKind.Not, new Term(TermKind.In, value) { Values = [Scalar.Null] });
            IEnumerable<Term> loops =
                from kind in Enum.GetValues<TermKind>()
                where kind >= TermKind.Any
                from condition in (Term[])[Term.True, isNoNull]
                select new Term(kind, A, condition, value)
                {
                    Position = 1,
                    Form = kind == TermKind.Average && form == KeyForms.Integer ? KeyForms.Double : form,
                };
            Term name = Read(new(TermKind.ElementName) { Position = 1 });
            Term[] others =
            [
                new(TermKind.Length, A),
                Read(new(TermKind.Item, A) { Position = 1 }, form),
                new(TermKind.Last, A, Term.True, name) { Position = 1 },
            ];
            Define(log, form, [.. loops, .. others]);
            GoldenValues values = new(new Random(log.Entries.Count));
            IEnumerable<string> drawn = Enumerable.Range(0, 60).Select(_ => values.ListOf(form));
            foreach (string list in (string[])["null", "[]", "[null]", .. lists, .. drawn])
            {
                log.Add(Put($"{form}/r/1", $"{{\"a\":{list}}}"));
            }
        }
    }

    private static void Json(GoldenLog log)
    {
        Term text = Read(A);
        Term inner = A with { Operands = [B] };
        Term[] members =
        [
            A,
            A with
            {
                Name = "A",
                IgnoresCase = true,
            },
            A with
            {
                Name = "ü",
            },
            A with
            {
                Name = "ā",
            },
            A with
            {
                Name = "a b",
            },
            A with
            {
                Name = "z",
                Value = Scalar.OfJson("\"d\""u8.ToArray()),
            },
            inner,
            inner with
            {
                Name = "A",
                IgnoresCase = true,
            },
            inner with
            {
                Kind = TermKind.RequiredMember,
            },
        ];
        Define(
            log,
            "json",
            [
                .. members.Select(member => Read(member)),
                new(TermKind.If, new(TermKind.Equal, text, Term.Of(Scalar.Of("1"))), Read(inner), text),
            ]
        );
        string many = string.Concat(Enumerable.Range(0, 40).Select(i => $"\"m{i}\":{i},"));
        string[] records =
        [
            "null",
            "{}",
            "{ }",
            """ { "a" : "1" , "b" : { "a" : "2" } } """,
            """{"a":"1","b":null,"a":"2"}""",
            """{"b":{"a":"1","A":"3","a":"2"},"A":"4","z":null}""",
            """{"a":"1","\u0061":"2"}""",
            """{"a":"1","x":"\n","\u0041\u0041":"2"}""",
            """{"ü":"1","\u00fc":"2","a b":"3","a\u0020b":"4"}""",
            """{"x":[{"a":"]}\""},[true,false]],"y":-1.5e3 ,"a":"a long text with \"quotes\" and a \\"}""",
            """{"a name of 15 ch":1,"a name of 16 cha":2,"a name of 17 char":3,"a":"0123456789abcde"}""",
            $"{{{many}\"a\":\"last\"}}",
            """{"ā":"1","\u0101":"2"}""",
            """{"a":"1","x":"\n"}""",
            """{"a":"1"} x""",
            """{"a":"1","x":[1,]}""",
            """{"a":"1","b":[]}""",
            """{"a":"\ud800"}""",
            $"{{\"x\":{new string('[', 63)}{new string(']', 63)}}}",
            $"{{\"x\":{new string('[', 64)}{new string(']', 64)}}}",
        ];
        Array.ForEach(records, record => log.Add(Put("json/r/1", record)));
        log.Add(Put("json/r/1") with { Value = Encoding.Latin1.GetBytes("""{"x":"ü"}""") });

        // A definition can hold JSON that no check has seen, as the default of a member.
        string[] defaults =
        [
            "{\"a\" 1}",
            "{\"x\" 1,\"a\":\"1\"}",
            "{x\":1,\"a\":\"1\"}",
            "{\"x\":,\"a\":\"1\"}",
            "{a:1}",
            "{\"a\":}",
            "{\"a\":1 2}",
            "{\"a\":\"1}",
            "{\"a\":[[1}",
            "{\"a\":\"\\}",
            "{\"a\":\"1\"",
            "{\"a}\"}",
            "{\"a\":\"1\",}",
        ];
        foreach ((int map, string json) in defaults.Index())
        {
            Define(log, $"default{map}", [Read(A with { Operands = [B with { Value = Scalar.OfJson(Utf8(json)) }] })]);
            log.Add(Put($"default{map}/r/1", "{}"));
        }

        Dictionary<string, decimal> numbers = new()
        {
            ["Red"] = 1,
            ["Green"] = 2,
            ["red"] = 8,
            ["Grün"] = 16,
        };
        Term[] enums =
        [
            Read(A, KeyForms.Integer) with
            {
                Numbers = numbers,
            },
            new(TermKind.KnownFlags, A) { Numbers = numbers },
            new(TermKind.EnumName, A),
        ];
        Define(log, "enum", enums);
        foreach (
            string value in (string[])
                [
                    "5",
                    "\"5\"",
                    "\"Red\"",
                    "\"red\"",
                    "\"GREEN\"",
                    "\"Grün\"",
                    "\" Red\"",
                    "\"red, Green\"",
                    "\"Red, Blue\"",
                    "\"Blue, Red\"",
                ]
        )
        {
            log.Add(Put("enum/r/1", $"{{\"a\":{value}}}"));
        }

        GoldenValues drawn = new(new Random(1));
        for (int i = 0; i < 80; i++)
        {
            log.Add(Put("enum/r/1", $"{{\"a\":{drawn.EnumOf([.. numbers.Keys, "Blue", "3", "-1"])}}}"));
        }
    }

    private static void Keys(GoldenLog log)
    {
        string[] ids =
        [
            "plain",
            "a\u0001\u0001b\u0001\u0002",
            "",
            "00000000000000000007",
            "18446744073709551615",
            "-9223372036854775801",
            "true",
            "2027-01-05",
            "2027-01-05T10:00:00.0000000Z",
            "0f8fad5b-d9cb-469f-a165-70867728950e",
        ];
        string[] forms =
        [
            KeyForms.String,
            KeyForms.Integer,
            KeyForms.Bool,
            KeyForms.Date,
            KeyForms.Time,
            KeyForms.Guid,
            KeyForms.Decimal,
        ];
        foreach (string form in forms)
        {
            Define(log, form, [new(TermKind.Key) { Form = form, Position = 1 }]);
            log.Add(Put($"{form}/r/only", "{}"));
            Array.ForEach(ids, id => log.Add(Put($"{form}/r/\0{id}{(id.Length % 2 == 0 ? "\0last" : "")}", "{}")));
        }
    }

    private static void Pairs(GoldenLog log, string map, Term[] terms, params string[] values)
    {
        Define(log, map, terms);
        foreach (string a in values)
        {
            Array.ForEach(values, b => log.Add(Put($"{map}/r/1", $"{{\"a\":{a},\"b\":{b}}}")));
        }

        // The name of most maps is the form of their values.
        GoldenValues drawn = new(new Random(log.Entries.Count));
        string form = map == "new-date" ? KeyForms.Integer : map;
        for (int i = 0; i < (form == KeyForms.String ? 300 : 80); i++)
        {
            string others =
                $"\"n\":{drawn.Of(KeyForms.Integer)},\"f\":{drawn.Of(KeyForms.Double)},\"d\":{drawn.Of(KeyForms.Duration)}";
            log.Add(Put($"{map}/r/1", $"{{\"a\":{drawn.Of(form)},\"b\":{drawn.Of(form)},{others}}}"));
        }

        if (log.Entries[^80..].Count(entry => !entry.IsApplied) > 20)
        {
            throw new InvalidOperationException($"A term of {map} refuses most records, and so hides all others.");
        }

        log.Add(Delete($"{map}/"));
    }

    private static void Define(GoldenLog log, string map, Term[] terms)
    {
        IEnumerable<IndexDefinition> indexes = terms.Select(
            (term, i) => new IndexDefinition($"x{i}", "", false, new([term]))
        );
        log.Add([.. indexes.Select(index => IndexOperation.Define(new(map), index))]);
        if (log.State.Catalog.Of(Utf8(map)).Length != terms.Length)
        {
            throw new InvalidOperationException($"The terms of {map} were refused: {log.Entries[^1].Result}");
        }
    }

    /// <summary>A short list is searched, and a long one is hashed.</summary>
    private static Term[] Listed(Term value)
    {
        Scalar[] few = [Scalar.Null, Scalar.Of(7), Scalar.Of(2.5m), Scalar.Of(0.1), Scalar.Of("a")];
        Scalar[] more =
        [
            Scalar.Of(0.0),
            Scalar.Of(Guid.Empty),
            Scalar.Of(new DateOnly(2027, 1, 31)),
            Scalar.Of(TimeSpan.FromSeconds(-1)),
            Scalar.Of(new TimeOnly(23, 59, 59)),
            Scalar.Of(new DateTimeOffset(2027, 2, 1, 0, 4, 5, TimeSpan.FromHours(2))),
            Scalar.Of(DateTime.UnixEpoch),
        ];
        return [new(TermKind.In, value) { Values = few }, new(TermKind.In, value) { Values = [.. few, .. more] }];
    }

    private static IEnumerable<Term> Binary(TermKind[] kinds, string form) =>
        kinds.Select(kind => new Term(kind, Read(A, form), Read(B, form)) { Form = form });

    private static Term Read(Term json, string form = KeyForms.String) => new(TermKind.Read, json) { Form = form };

    private static Term Constant(long value) => Term.Of(Scalar.Of(value));
}
