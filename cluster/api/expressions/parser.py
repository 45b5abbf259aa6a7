"""Parsing that all expressions share: tokens, paths, reserved words, and a limit on nesting (pure)."""

from cluster.api.expressions.paths import Path
from cluster.api.expressions.tokens import Expression, Token, TokenKind
from cluster.model.errors import Invalid

MAX_OPERATORS = 300
MAX_PATH_STEPS = 32  # developer guide, "Document paths"


class Parser:
    """The base of the parsers: a cursor over the tokens, which records the placeholders that it reads.

    ``kind`` is the request field that holds the expression. ``limited`` enforces DynamoDB's limits on its size.
    """

    max_nesting = MAX_OPERATORS
    """Keeps the parser's recursion within Python's stack."""

    def __init__(self, kind: str, text: str, *, limited: bool) -> None:
        self.expression = Expression(kind, text, limited=limited)
        self.limited = limited
        self.position = 0
        self.names: set[str] = set()
        self.values: set[str] = set()
        self.tops: set[str] = set()
        """The top-level attribute, or its placeholder, of each path."""
        self._nesting = 0
        self._operators = 0

    @property
    def next(self) -> Token:
        """The token to be read next."""
        return self.expression.tokens[self.position]

    @property
    def following(self) -> Token:
        """The token after the next."""
        tokens = self.expression.tokens
        return tokens[min(self.position + 1, len(tokens) - 1)]

    def take(self) -> Token:
        """Read a token."""
        token = self.next
        if token.kind is TokenKind.END:
            raise self.syntax_error()
        self.position += 1
        return token

    def accept(self, word: str) -> bool:
        """Read ``word`` if it comes next."""
        if self.next.word != word or self.next.kind is TokenKind.END:
            return False
        self.position += 1
        return True

    def expect(self, word: str) -> None:
        """Read ``word``, or raise a syntax error."""
        if not self.accept(word):
            raise self.syntax_error()

    def finish(self) -> None:
        """Raise a syntax error unless all tokens have been read."""
        if self.next.kind is not TokenKind.END:
            raise self.syntax_error()

    def syntax_error(self) -> Invalid:
        """Return a syntax error at the next token."""
        return self.expression.syntax_error(self.position)

    def wrong(self, complaint: str) -> Invalid:
        """Return a validation error for this expression, with the given message."""
        return self.expression.wrong(complaint)

    def deeper(self) -> None:
        """Count one more level of parentheses or function arguments, and raise Invalid beyond ``max_nesting``."""
        self._nesting += 1
        if self._nesting > self.max_nesting:
            raise self.wrong(f"The expression has exceeded the maximum nesting depth of {self.max_nesting}")

    def shallower(self) -> None:
        """Leave what :meth:`deeper` entered."""
        self._nesting -= 1

    def count_operator(self) -> None:
        """Note an operator or function; DynamoDB allows 300."""
        self._operators += 1
        if self.limited and self._operators > MAX_OPERATORS:
            raise self.wrong(
                f"The expression contains too many operators and functions; maximum allowed: {MAX_OPERATORS}"
            )

    def value_reference(self) -> str | None:
        """Read a ``:value`` if one comes next."""
        if self.next.kind is not TokenKind.VALUE_REFERENCE:
            return None
        text = self.take().text
        self.values.add(text)
        return text

    def path(self) -> Path:
        """Read a document path."""
        top = self._name()
        self.tops.add(top)
        steps: list[str | int] = [top]
        while True:
            if self.accept("."):
                steps.append(self._name())
            elif self.accept("["):
                # Nine digits are more than a position in any item needs, and keep huge numbers away from ``int``.
                if self.next.kind is not TokenKind.INDEX or len(self.next.text) > 9:
                    raise self.syntax_error()
                steps.append(int(self.take().text))
                self.expect("]")
            else:
                break
        if len(steps) > MAX_PATH_STEPS:
            raise self.wrong(f"The document path has too many nesting levels; nesting levels: {len(steps)}")
        return Path(tuple(steps))

    def _name(self) -> str:
        token = self.next
        if token.kind is TokenKind.NAME_REFERENCE:
            self.names.add(token.text)
        elif token.kind is not TokenKind.NAME:
            raise self.syntax_error()
        elif token.word in RESERVED:
            raise self.wrong(f"Attribute name is a reserved keyword; reserved keyword: {token.text}")
        self.position += 1
        return token.text


# DynamoDB's reserved words. An attribute with such a name must be written as a ``#name`` placeholder.
_WORDS = """
ABORT ABSOLUTE ACTION ADD AFTER AGENT AGGREGATE ALL ALLOCATE ALTER ANALYZE AND ANY ARCHIVE ARE ARRAY AS ASC ASCII
ASENSITIVE ASSERTION ASYMMETRIC AT ATOMIC ATTACH ATTRIBUTE AUTH AUTHORIZATION AUTHORIZE AUTO AVG BACK BACKUP BASE
BATCH BEFORE BEGIN BETWEEN BIGINT BINARY BIT BLOB BLOCK BOOLEAN BOTH BREADTH BUCKET BULK BY BYTE CALL CALLED
CALLING CAPACITY CASCADE CASCADED CASE CAST CATALOG CHAR CHARACTER CHECK CLASS CLOB CLOSE CLUSTER CLUSTERED
CLUSTERING CLUSTERS COALESCE COLLATE COLLATION COLLECTION COLUMN COLUMNS COMBINE COMMENT COMMIT COMPACT COMPILE
COMPRESS CONDITION CONFLICT CONNECT CONNECTION CONSISTENCY CONSISTENT CONSTRAINT CONSTRAINTS CONSTRUCTOR CONSUMED
CONTINUE CONVERT COPY CORRESPONDING COUNT COUNTER CREATE CROSS CUBE CURRENT CURSOR CYCLE DATA DATABASE DATE
DATETIME DAY DEALLOCATE DEC DECIMAL DECLARE DEFAULT DEFERRABLE DEFERRED DEFINE DEFINED DEFINITION DELETE DELIMITED
DEPTH DEREF DESC DESCRIBE DESCRIPTOR DETACH DETERMINISTIC DIAGNOSTICS DIRECTORIES DISABLE DISCONNECT DISTINCT
DISTRIBUTE DO DOMAIN DOUBLE DROP DUMP DURATION DYNAMIC EACH ELEMENT ELSE ELSEIF EMPTY ENABLE END EQUAL EQUALS
ERROR ESCAPE ESCAPED EVAL EVALUATE EXCEEDED EXCEPT EXCEPTION EXCEPTIONS EXCLUSIVE EXEC EXECUTE EXISTS EXIT EXPLAIN
EXPLODE EXPORT EXPRESSION EXTENDED EXTERNAL EXTRACT FAIL FALSE FAMILY FETCH FIELDS FILE FILTER FILTERING FINAL
FINISH FIRST FIXED FLATTERN FLOAT FOR FORCE FOREIGN FORMAT FORWARD FOUND FREE FROM FULL FUNCTION FUNCTIONS GENERAL
GENERATE GET GLOB GLOBAL GO GOTO GRANT GREATER GROUP GROUPING HANDLER HASH HAVE HAVING HEAP HIDDEN HOLD HOUR
IDENTIFIED IDENTITY IF IGNORE IMMEDIATE IMPORT IN INCLUDING INCLUSIVE INCREMENT INCREMENTAL INDEX INDEXED INDEXES
INDICATOR INFINITE INITIALLY INLINE INNER INNTER INOUT INPUT INSENSITIVE INSERT INSTEAD INT INTEGER INTERSECT
INTERVAL INTO INVALIDATE IS ISOLATION ITEM ITEMS ITERATE JOIN KEY KEYS LAG LANGUAGE LARGE LAST LATERAL LEAD
LEADING LEAVE LEFT LENGTH LESS LEVEL LIKE LIMIT LIMITED LINES LIST LOAD LOCAL LOCALTIME LOCALTIMESTAMP LOCATION
LOCATOR LOCK LOCKS LOG LOGED LONG LOOP LOWER MAP MATCH MATERIALIZED MAX MAXLEN MEMBER MERGE METHOD METRICS MIN
MINUS MINUTE MISSING MOD MODE MODIFIES MODIFY MODULE MONTH MULTI MULTISET NAME NAMES NATIONAL NATURAL NCHAR NCLOB
NEW NEXT NO NONE NOT NULL NULLIF NUMBER NUMERIC OBJECT OF OFFLINE OFFSET OLD ON ONLINE ONLY OPAQUE OPEN OPERATOR
OPTION OR ORDER ORDINALITY OTHER OTHERS OUT OUTER OUTPUT OVER OVERLAPS OVERRIDE OWNER PAD PARALLEL PARAMETER
PARAMETERS PARTIAL PARTITION PARTITIONED PARTITIONS PATH PERCENT PERCENTILE PERMISSION PERMISSIONS PIPE PIPELINED
PLAN POOL POSITION PRECISION PREPARE PRESERVE PRIMARY PRIOR PRIVATE PRIVILEGES PROCEDURE PROCESSED PROJECT
PROJECTION PROPERTY PROVISIONING PUBLIC PUT QUERY QUIT QUORUM RAISE RANDOM RANGE RANK RAW READ READS REAL REBUILD
RECORD RECURSIVE REDUCE REF REFERENCE REFERENCES REFERENCING REGEXP REGION REINDEX RELATIVE RELEASE REMAINDER
RENAME REPEAT REPLACE REQUEST RESET RESIGNAL RESOURCE RESPONSE RESTORE RESTRICT RESULT RETURN RETURNING RETURNS
REVERSE REVOKE RIGHT ROLE ROLES ROLLBACK ROLLUP ROUTINE ROW ROWS RULE RULES SAMPLE SATISFIES SAVE SAVEPOINT SCAN
SCHEMA SCOPE SCROLL SEARCH SECOND SECTION SEGMENT SEGMENTS SELECT SELF SEMI SENSITIVE SEPARATE SEQUENCE
SERIALIZABLE SESSION SET SETS SHARD SHARE SHARED SHORT SHOW SIGNAL SIMILAR SIZE SKEWED SMALLINT SNAPSHOT SOME
SOURCE SPACE SPACES SPARSE SPECIFIC SPECIFICTYPE SPLIT SQL SQLCODE SQLERROR SQLEXCEPTION SQLSTATE SQLWARNING START
STATE STATIC STATUS STORAGE STORE STORED STREAM STRING STRUCT STYLE SUB SUBMULTISET SUBPARTITION SUBSTRING SUBTYPE
SUM SUPER SYMMETRIC SYNONYM SYSTEM TABLE TABLESAMPLE TEMP TEMPORARY TERMINATED TEXT THAN THEN THROUGHPUT TIME
TIMESTAMP TIMEZONE TINYINT TO TOKEN TOTAL TOUCH TRAILING TRANSACTION TRANSFORM TRANSLATE TRANSLATION TREAT TRIGGER
TRIM TRUE TRUNCATE TTL TUPLE TYPE UNDER UNDO UNION UNIQUE UNIT UNKNOWN UNLOGGED UNNEST UNPROCESSED UNSIGNED UNTIL
UPDATE UPPER URL USAGE USE USER USERS USING UUID VACUUM VALUE VALUED VALUES VARCHAR VARIABLE VARIANCE VARINT
VARYING VIEW VIEWS VIRTUAL VOID WAIT WHEN WHENEVER WHERE WHILE WINDOW WITH WITHIN WITHOUT WORK WRAPPED WRITE YEAR
ZONE
"""

RESERVED = frozenset(_WORDS.split())
